#include "route/admin/recommendations/rules_substitute.h"

#include "route/providers/dialects/dialect.h"
#include "route/routing/deployments/allowed.h"

enum { FAILED_PERCENT_MAX = 10 };

struct deployment_traffic substitute_record(const struct traffic *traffic, const struct model_settings *model)
{
	char memory[ROW_NAME_BYTES];
	struct slice prefix = row_name(memory, slice_of_string(model->id), SLICE(""));
	const struct trie_entry *at = trie_after(&traffic->deployments, prefix);
	struct deployment_traffic sum = {0};

	for (; at && slice_starts_with(at->name, prefix); at = trie_after(&traffic->deployments, at->name)) {
		const struct deployment_traffic *deployment = at->value;

		sum.served += deployment->served;
		sum.failed += deployment->failed;
	}
	return sum;
}

bool substitute_fails_often(const struct deployment_traffic *record)
{
	return record->failed * 100 > (record->served + record->failed) * FAILED_PERCENT_MAX;
}

/* A model that lists no capabilities may be one for embeddings, and then only its input has a price. */
static bool is_for_chats(const struct model_settings *model)
{
	if (!model->capabilities.count)
		return model->price.output_pusd || !model->price.input_pusd;
	return dialect_model_lists(model, "chat");
}

bool substitute_may_serve(
	const struct traffic *traffic, const struct model_settings *model, const struct model_settings *other)
{
	const struct deployment_traffic record = substitute_record(traffic, other);

	return other != model && !other->unlisted && other->hosted == model->hosted && is_for_chats(other) &&
	       dialect_model_lists(other, "streaming") >= dialect_model_lists(model, "streaming") &&
	       (record.served || !other->by_name_only || !other->guessed) && !substitute_fails_often(&record);
}

bool substitute_is_sound(
	const struct traffic *traffic, const struct model_settings *model, const struct model_settings *other)
{
	return substitute_may_serve(traffic, model, other) &&
	       (!other->by_name_only || substitute_record(traffic, other).served);
}

bool substitute_is_as_able(const struct model_settings *model, const struct model_settings *other, uint64_t tokens)
{
	static const char *const needed[] = {"tools", "vision", "json_schema"};

	for (size_t i = 0; i < countof(needed); i++)
		if (dialect_model_lists(model, needed[i]) && !dialect_model_lists(other, needed[i]))
			return false;
	return !other->context_window || other->context_window > tokens;
}

bool substitute_is_open_to(const struct traffic *traffic, const struct caller_traffic *caller,
	const struct model_settings *other, const char *provider)
{
	const struct snapshot *snapshot = traffic->snapshot;
	const struct settings *settings = snapshot->settings;

	if (!lists_allow_model(snapshot->model_index, &settings->routing.more, caller->workspace, caller->key, other))
		return false;
	for (unsigned i = 0; i < other->deployment_count; i++) {
		const struct provider_settings *at = &settings->providers[other->deployments[i].provider];

		if ((!provider || strcmp(provider, at->name) == 0) &&
			provider_verdict(&settings->routing.more, caller->workspace, caller->key, at) == VERDICT_CHOSEN)
			return true;
	}
	return false;
}

/* A rule applies to every key, also to one that has not asked for the model yet. */
static bool would_shut_out_a_key(const struct traffic *traffic, const struct model_settings *model,
	const struct model_settings *other, const char *provider)
{
	const struct tenant_index *tenants = traffic->snapshot->keys;

	for (const struct trie_entry *at = NULL; row_next(&tenants->by_id[TENANT_KEY], &at);) {
		const struct key_settings *key = &((const struct tenant *)at->value)->item.key;
		const struct caller_traffic caller = {key,
			.workspace = tenant_index_item(tenants, TENANT_WORKSPACE, slice_of_string(key->workspace))};

		if (!key->disabled && !substitute_is_open_to(traffic, &caller, other, provider) &&
			substitute_is_open_to(traffic, &caller, model, NULL))
			return true;
	}
	return false;
}

bool substitute_is_open_to_all(const struct traffic *traffic, const struct model_settings *model,
	const struct model_traffic *asked, const struct model_settings *other, const char *provider)
{
	for (unsigned i = 0; i < asked->caller_count; i++)
		if (!substitute_is_open_to(traffic, &asked->callers[i], other, provider))
			return false;
	return !asked->more_callers && !would_shut_out_a_key(traffic, model, other, provider);
}

bool substitute_is_ruled(const struct traffic *traffic, const struct model_settings *model)
{
	const struct routing_features *routing = &traffic->snapshot->settings->routing.more;

	for (unsigned i = 0; i < routing->rule_count; i++) {
		const struct rule_settings *rule = &routing->rules[i];

		if (rule->use_model && traffic_model(traffic, slice_of_string(rule->model)) == model)
			return true;
	}
	return false;
}

void substitute_by_rules(struct recommendation *draft, const struct model_traffic *asked, const char *conditions,
	const struct model_settings *other)
{
	recommendation_target(draft, TARGET_ROUTING, NULL);
	recommendation_append(draft, "rules", "{\"when\":{\"model\":\"%s\"%s},\"use\":{\"model\":\"%s\"}}",
		asked->served->id, conditions, other->id);
}
