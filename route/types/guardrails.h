/*
 * The guardrails of one level: the gateway, a workspace, a team, a key or an endpoint. A value that is set replaces
 * that of the previous level, but the last three can only tighten a search. The patterns, hooks and limits of all
 * levels apply.
 */
#ifndef ROUTE_TYPES_GUARDRAILS_H
#define ROUTE_TYPES_GUARDRAILS_H

#include "core/config_values.h"
#include "route/types/url.h"
#include "store/hook_report.h"

#include <stdint.h>

enum guard_action { GUARD_REDACT, GUARD_BLOCK, GUARD_FLAG, GUARD_MASK };
enum hook_moment { HOOK_REQUEST, HOOK_RESPONSE, HOOK_TOOL_CALL };

struct custom_pattern {
	char *name, *pattern;
	const struct patterns *compiled; /* the whole list, held by its first item; NULL: a pattern is invalid */
};

/* What only the kinds of services have. Only the file has those. */
struct hook_service {
	char *provider, *guardrail_id, *guardrail_version, *template_name, *model, *language;
	struct strings entities;
	uint32_t threshold, score_milli;
	bool prompt_shield, skip_system;
	/* Derived. */
	unsigned line, column, provider_index, credential_index;
	char **types;   /* the entities in lower case */
	char *identity; /* all the settings that its verdicts depend on */
};

struct hook_settings {
	enum hook_kind kind;
	char *url;                   /* NULL: the provider's address */
	struct upstream_url address; /* the parts of `url` */
	struct hook_service service;
	enum hook_moment when;
	uint64_t timeout_ns;
	bool fails_open, only_flags;
	bool guarded; /* The hook was set through the admin API, so private_networks.allow applies. */
	bool url_from_variable;
	unsigned header_count;
	struct named_value *headers;
	char *secret; /* NULL: sign with the workspace's key */
	char *ca;     /* NULL: trust the system's CAs */
};

struct guardrails {
	bool active;                         /* this level turns something on */
	int8_t pii_detection, pii_responses; /* 0, 1; -1: not set */
	int8_t pii_action;                   /* enum guard_action; -1: not set */
	uint32_t pii_types;                  /* 1 << enum pii_kind; 0: not set */
	uint32_t max_input_bytes;            /* 0: no limit */
	unsigned custom_count, hook_count;
	struct custom_pattern *custom;
	struct hook_settings *hooks;
	struct strings allowed_values, deny_patterns, allowed_tools, languages;
};

static inline bool guardrails_are_active(const struct guardrails *level)
{
	return level->pii_detection > 0 || level->pii_responses > 0 || level->max_input_bytes || level->hook_count ||
	       level->deny_patterns.count || level->allowed_tools.count || level->languages.count;
}

/* Whether the level sets anything, even if it only shapes another level's search. */
static inline bool guardrails_are_given(const struct guardrails *level)
{
	return guardrails_are_active(level) || level->pii_detection >= 0 || level->pii_responses >= 0 ||
	       level->pii_action >= 0 || level->pii_types || level->custom_count || level->allowed_values.count;
}

#endif
