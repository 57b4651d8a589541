#include "route/serve/batches/credentials.h"

#include "route/providers/kinds/provider_kind.h"
#include "route/routing/deployments/allowed.h"

typedef bool option_test(const struct request *request, const struct deployment_option *option, const void *wanted);

/* A workspace's own credentials come first. */
static const struct deployment_option *first_option(
	const struct request *request, option_test *test, const void *wanted, bool from_caller)
{
	const struct deployment_view *view = request->snapshot->deployments;

	for (unsigned common = 0; common < 2; common++) {
		for (unsigned model = 0; model < view->settings->model_count; model++) {
			struct deployment_options options =
				common ? deployment_common_options(view, model)
				       : deployment_connection_options(view, model, request->key->workspace);

			for (const struct deployment_option *option = options.first; option != options.end; option++)
				if (credential_is_from_caller(option->credential) == from_caller &&
					test(request, option, wanted))
					return option;
		}
	}
	return NULL;
}

static bool has_credential(const struct request *, const struct deployment_option *option, const void *name)
{
	return option->provider->kind->batch_dialect &&
	       slice_equal(slice_of_string(option->of->credential->name), *(const struct slice *)name);
}

const struct deployment_option *credentials_find(const struct request *request, struct slice credential)
{
	return first_option(request, has_credential, &credential, false);
}

static bool serves_as(const struct request *, const struct deployment_option *option, const void *wanted)
{
	const struct deployment_option *like = wanted;

	return option->model == like->model && option->of->credential == like->of->credential;
}

static bool is_open_as(const struct request *request, const struct deployment_option *option, const void *wanted)
{
	return serves_as(request, option, wanted) && !deployment_is_disabled(option->of);
}

bool credentials_are_disabled(
	const struct request *request, const struct deployment_option *way, const struct model_settings *model)
{
	const struct deployment_option like = {.model = model, .of = way->of};

	return first_option(request, serves_as, &like, false) && !first_option(request, is_open_as, &like, false);
}

static bool is_open_at(const struct request *request, const struct deployment_option *option, const void *provider)
{
	return strcmp(option->provider->name, provider) == 0 && !deployment_is_disabled(option->of) &&
	       lists_allow_model(request->snapshot->model_index, &request->settings->routing.more, request->workspace,
		       request->key, option->model);
}

bool credentials_may_use(const struct request *request, const struct provider_settings *provider)
{
	return provider_verdict(&request->settings->routing.more, request->workspace, request->key, provider) ==
	       VERDICT_CHOSEN;
}

const struct deployment_option *credentials_choose(
	const struct request *request, const struct dialect *dialect, struct slice name, bool from_caller)
{
	const struct deployment_option *option = NULL;

	for (unsigned i = 0; !option && i < request->settings->provider_count; i++) {
		const struct provider_settings *provider = &request->settings->providers[i];

		if (provider->kind->batch_dialect == dialect && credentials_may_use(request, provider) &&
			(!name.size || slice_equal(name, slice_of_string(provider->name))))
			option = first_option(request, is_open_at, provider->name, from_caller);
	}
	return option;
}
