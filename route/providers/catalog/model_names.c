#include "route/providers/catalog/model_names.h"

#include "route/providers/kinds/provider_kind.h"

#include <assert.h>
#include <ctype.h>
#include <fnmatch.h>

/* In these lists, "#" stands for a digit. */
static const char *const revisions[] = {"-v#:#", "-v#@########", "@########", "@default", "-v1", NULL};
static const char *const dates[] = {"-####-##-##", "-########", "-latest", NULL};
static const char *const bedrock_regions[] = {
	"us.", "us-gov.", "eu.", "apac.", "au.", "ca.", "in.", "jp.", "global.", NULL};
static const char *const vendor_prefixes[] = {"anthropic.", "openai.", "models/", NULL};

static bool has_form(const char *text, const char *form)
{
	for (; *form; form++, text++)
		if (*form == '#' ? !isdigit((unsigned char)*text) : *form != *text)
			return false;
	return true;
}

static struct slice without_suffix(struct slice name, const char *const *forms)
{
	for (; *forms; forms++) {
		size_t size = strlen(*forms);

		if (name.size > size && has_form(name.data + name.size - size, *forms))
			return slice_of(name.data, name.size - size);
	}
	return name;
}

struct slice model_name_without_date(struct slice name)
{
	return without_suffix(name, dates);
}

static struct slice without_prefix(struct slice name, const char *const *prefixes)
{
	for (; *prefixes; prefixes++)
		if (slice_starts_with(name, slice_of_string(*prefixes)))
			return slice_after(name, strlen(*prefixes));
	return name;
}

static void copy_name(char copy[static MODEL_NAME_BYTES_MAX + 1], struct slice name)
{
	assert(name.size <= MODEL_NAME_BYTES_MAX);
	memcpy(copy, name.data, name.size);
	copy[name.size] = '\0';
}

static void add_spelling(struct model_spellings *spellings, struct slice name)
{
	for (unsigned i = 0; i < spellings->count; i++)
		if (slice_equal(slice_of_string(spellings->list[i]), name))
			return;
	assert(spellings->count < MODEL_SPELLINGS_MAX);
	copy_name(spellings->list[spellings->count++], name);
}

static void add_versions(struct model_spellings *spellings, struct slice name)
{
	struct slice unrevised = without_suffix(name, revisions);

	add_spelling(spellings, name);
	add_spelling(spellings, unrevised);
	add_spelling(spellings, without_suffix(unrevised, dates));
}

void model_spellings_of(const char *name, struct model_spellings *spellings)
{
	const char *resource = strncmp(name, "arn:", 4) == 0 ? strrchr(name, '/') : NULL;
	struct slice whole = slice_of_string(resource ? resource + 1 : name);
	struct slice anywhere = without_prefix(whole, bedrock_regions);
	struct slice plain = without_prefix(anywhere, vendor_prefixes);

	spellings->count = 0;
	if (whole.size > MODEL_NAME_BYTES_MAX)
		return;
	add_versions(spellings, whole);
	if (anywhere.size < whole.size)
		add_versions(spellings, anywhere);
	if (plain.size < anywhere.size)
		add_versions(spellings, plain);
}

/* An id at Bedrock begins with its vendor and a dot. An inference profile's region may stand before, but not at Mantle.
 */
bool model_name_is_callable(const struct provider_settings *provider, struct slice name)
{
	struct slice id = without_prefix(name, bedrock_regions);
	bool is_mantle = strcmp(provider->kind->name, "bedrock_mantle") == 0;
	size_t vendor_bytes = 0;

	if (!is_mantle && strcmp(provider->kind->name, "bedrock") != 0)
		return true;
	while (vendor_bytes < id.size && isalnum((unsigned char)id.data[vendor_bytes]))
		vendor_bytes++;
	return slice_starts_with(slice_after(id, vendor_bytes), SLICE(".")) && (!is_mantle || id.size == name.size);
}

bool model_name_is_remote(const struct provider_settings *provider, const char *name)
{
	return strcmp(provider->kind->name, "ollama") == 0 && model_patterns_match("*:cloud *:*-cloud", name);
}

static bool is_special(char c)
{
	return c == '*' || c == '?' || c == '[' || c == '!';
}

bool model_pattern_is_name(struct slice pattern)
{
	for (size_t i = 0; i < pattern.size; i++)
		if (is_special(pattern.data[i]))
			return false;
	return pattern.size > 0;
}

/* Most patterns fail in their first letters, long before fnmatch() is needed. */
static bool pattern_matches(struct slice pattern, const char *name)
{
	char rest[MODEL_NAME_BYTES_MAX + 1];
	size_t same = 0;

	for (; same < pattern.size && !is_special(pattern.data[same]); same++)
		if (tolower((unsigned char)pattern.data[same]) != tolower((unsigned char)name[same]))
			return false;
	if (pattern.size > MODEL_NAME_BYTES_MAX)
		return false;
	copy_name(rest, slice_after(pattern, same));
	return fnmatch(rest, name + same, FNM_CASEFOLD | FNM_NOESCAPE) == 0;
}

bool model_patterns_match(const char *patterns, const char *name)
{
	for (struct slice rest = slice_of_string(patterns); rest.size;) {
		struct slice pattern = slice_cut(&rest, ' ');
		bool excludes = pattern.size && pattern.data[0] == '!';

		if (pattern_matches(slice_after(pattern, excludes ? 1 : 0), name))
			return !excludes;
	}
	return false;
}

/* Some providers are recognised by their hosts too. NULL: the host is not a well-known one. */
static const char *catalog_provider_at(const char *host, const struct provider_kind *own)
{
	/* Providers of the catalog that are no kind. */
	static const struct {
		const char *hosts, *name;
		const char *kind; /* NULL: any */
	} services[] = {
		{"api.cloudflare.com", .name = "cloudflare"},
		{"dashscope.aliyuncs.com", "dashscope-cn", .kind = "dashscope"},
	};

	for (const struct provider_kind *kind = provider_kinds; kind->name; kind++)
		if (kind->catalog_hosts && model_patterns_match(kind->catalog_hosts, host))
			return kind->name;
	for (size_t i = 0; i < countof(services); i++)
		if (model_patterns_match(services[i].hosts, host) &&
			(!services[i].kind || strcmp(services[i].kind, own->name) == 0))
			return services[i].name;
	return own->catalog_name;
}

const char *catalog_provider_of(const struct provider_settings *provider)
{
	const char *name = provider->host ? catalog_provider_at(provider->host, provider->kind) : NULL;

	return name ? name : provider->kind->name;
}

bool catalog_provider_is_regional(const struct provider_settings *provider)
{
	return provider->regional_pricing || (provider->location && strcmp(provider->location, "global") != 0) ||
	       (provider->host && model_patterns_match("*.api.openai.com", provider->host));
}
