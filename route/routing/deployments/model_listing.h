/* The models that a caller is shown: in the lists of each API, and as suggestions for a wrong name. */
#ifndef ROUTE_ROUTING_DEPLOYMENTS_MODEL_LISTING_H
#define ROUTE_ROUTING_DEPLOYMENTS_MODEL_LISTING_H

#include "core/text.h"
#include "route/settings/model_index.h"

/* Who asks for models. NULL does not restrict them. */
struct model_index_viewer {
	const struct key_settings *key;
	const struct workspace_settings *workspace;
	const struct routing_features *routing; /* in force */
};

/* Appends up to three of the viewer's listed models, nearest to `name` first, as `"a", "b"`. False: none is near. */
bool model_index_suggest(
	const struct model_index *index, struct model_index_viewer viewer, struct slice name, struct text *text);

/*
 * {"object":"list","data":[...]} of what the key may use, or one model object, with the prices at `wall_ns`. `text` may
 * come out full: try with more.
 */
void model_index_print_list(const struct model_index *index, struct model_index_viewer viewer, uint64_t created_s,
	uint64_t wall_ns, struct text *text);
void model_index_print_model(const struct model_index *index, const struct model_settings *model, uint64_t created_s,
	uint64_t wall_ns, struct text *text);

/* The same list as LiteLLM's /model/info has it. */
void model_index_print_infos(
	const struct model_index *index, struct model_index_viewer viewer, uint64_t wall_ns, struct text *text);

/* The name that an agent knows the model by: its id without the prefix, if a request for that gets this model. */
const char *model_index_plain_name(const struct model_index *index, const struct model_settings *model);

/* The first version in a name, such as 506 for "claude-opus-5-6" or "gpt-5.6". A date is none. 0: it has none. */
unsigned model_name_version(const char *name);

/* Whether the viewer may use the model, and routing reaches it. */
bool model_index_shows(
	const struct model_index *index, struct model_index_viewer viewer, const struct model_settings *model);

/*
 * The same as Anthropic's clients (Messages) expect them, in pages: the models behind `after`, or the last ones before
 * `before`; NULL: from the first, to the last. An object of theirs takes at most MODEL_INDEX_OBJECT_BYTES.
 */
enum { MODEL_INDEX_OBJECT_BYTES = 1024 };
struct model_index_page {
	const struct model_settings *after, *before;
	unsigned limit;
	const struct model_settings *const *order; /* of all models; NULL: that of the settings */
};
/* Fills `order` as Claude Code needs the list: Claude's newest models first, and Opus 4.6 after all others. */
void model_index_order_for_messages(const struct model_index *index, const struct model_settings **order);
void model_index_print_messages_list(const struct model_index *index, struct model_index_viewer viewer,
	uint64_t created_s, const struct model_index_page *page, struct text *text);
void model_index_print_messages_model(const struct model_index *index, const struct model_settings *model, uint64_t created_s, struct text *text);

/* And as clients of Gemini's API expect them. */
void model_index_print_gemini_list(const struct model_index *index, struct model_index_viewer viewer,
	const struct model_index_page *page, struct text *text);
void model_index_print_gemini_model(const struct model_settings *model, struct text *text);

#endif
