#include "route/routing/deployments/diagnosis.h"

#include "core/text.h"

#define FALL_BACK "Look at its status page, and give the models a fallback at another provider."

/* The first row that matches applies. */
static const struct {
	const char *kinds; /* as in receipts, with spaces between them */
	unsigned status;   /* 0: any */
	const char *advice;
} rows[] = {
	{"credential", 403,
		"The provider denies this credential access. Grant it the missing permission there, or replace it if it is no longer valid."},
	{"credential", 404, "The account may not use this model yet. Ask for access to it at the provider."},
	{"credential", 0,
		"The provider does not accept this credential, so it may be mistyped, expired or revoked. Replace it in providers[].credentials, or on the dashboard's page Providers."},
	{"no_token", 0,
		"The gateway cannot renew this credential's token. The dashboard's page Providers and the log say why. Check the credential's identity."},
	{"model_gone", 0,
		"The provider does not offer this model to this account. Correct models[].upstream_model, or get access to the model there."},
	{"status", 410, "The provider has retired this model or API. Change models[].upstream_model, or its base_url."},
	{"rate_limited", 0,
		"The account has reached its rate limit or quota at the provider. Raise it there, or add a credential or a fallback."},
	{"resolve", 0, "The provider's host name is not found. Check its base_url, and this node's DNS."},
	{"connect connect_timeout", 0,
		"The gateway cannot connect to the provider. Check that it runs, its base_url, and any firewall or proxy on the way."},
	{"tls", 0,
		"The TLS handshake with the provider fails. Check its base_url and its certificate, and set its tls.ca if a private CA signed that."},
	{"send truncated", 0, "The provider, or a proxy on the way, closes connections early. " FALL_BACK},
	{"head_timeout first_token_timeout idle_timeout total_timeout status_timeout", 0,
		"The provider does not respond in time. " FALL_BACK " If it is only slow, raise its timeouts."},
	{"overloaded", 0, "The provider is overloaded. " FALL_BACK},
	{"broken_stream", 0,
		"The provider's streams break off or are malformed. " FALL_BACK
		" If they never worked, check its kind and any proxy on the way."},
	{"protocol bad_answer", 0,
		"The responses are not those of the provider's API. Check its kind and base_url, and any proxy on the way."},
};

const char *diagnosis_advice(const struct deployment_error *error)
{
	if (error->lacks_credit)
		return "The account at the provider has no credit left, or has reached its spending limit. Add credit there, or raise that limit.";
	for (size_t i = 0; i < countof(rows); i++)
		if (slice_lists(slice_of_string(rows[i].kinds), ' ', slice_of_string(error->kind)) &&
			(!rows[i].status || rows[i].status == error->status))
			return rows[i].advice;
	if (error->status >= 300 && error->status < 500)
		return "The provider does not serve this address. Check its base_url, and any proxy on the way.";
	return "The provider fails with errors of its own. " FALL_BACK;
}

/* As in "sk-proj-****abcd" and "sk-...abcd". */
static bool is_masked_key(struct slice word)
{
	return slice_contains(word, SLICE("**")) || slice_contains(word, SLICE("...")) ||
	       slice_contains(word, SLICE("…"));
}

/* Further lines may repeat the request, as AWS does for a wrong signature. */
void diagnosis_keep_words(struct deployment_error *error, struct slice words)
{
	struct text kept = text_over(error->words, sizeof(error->words) - 1);

	for (struct slice line = words.size ? slice_cut(&words, '\n') : words; line.size;) {
		struct slice word = slice_cut(&line, ' ');

		if (is_masked_key(word))
			word = SLICE("[redacted]");
		if (kept.size + word.size + sizeof("  ...") > sizeof(error->words)) {
			text_literal(&kept, " ...");
			return;
		}
		if (kept.size)
			text_char(&kept, ' ');
		text_add(&kept, word);
	}
}
