/* Services that people know by a name and by the variables that hold their keys and addresses. Pure. */
#ifndef TOOLS_TOLLGATE_LITELLM_SERVICES_H
#define TOOLS_TOLLGATE_LITELLM_SERVICES_H

#define AZURE_DEPLOYMENTS "/openai/deployments/"

enum { SERVICE_NAMES_MAX = 5 };

/* Each list ends with NULL. */
struct service {
	const char *names[SERVICE_NAMES_MAX]; /* ours, then LiteLLM's other prefixes */
	const char *kind;
	const char *keys[SERVICE_NAMES_MAX], *bases[SERVICE_NAMES_MAX]; /* variables; no key: an identity signs in */
	const char *other_keys[2]; /* variables that LiteLLM does not read, so a translation does not either */
	const char *litellm_url;   /* LiteLLM's default, where that is not ours */
	const char *url;           /* NULL: the kind's */
	const char *path;          /* often left off the address; NULL: none */
	const char *example;       /* a cheap model for a first call; may be NULL */
	bool keyless;
	bool is_engine; /* it runs models itself, and bills nothing; a proxy may need no key either */
	bool yields;    /* to the providers that the first releases found: see starter.c */
};

extern const struct service known_services[]; /* ends with a row of zeros */

const struct service *service_find(const char *name);

/* Also finds the services that only a LiteLLM file names: their variables alone make no provider. */
const struct service *service_of_prefix(const char *prefix);

/* Returns the length of `url` without the operation's path, which people often paste from a provider's console. */
int service_base_length(const char *url);

/* Returns the part that `base` lacks of `path`, which may be NULL. */
const char *service_missing_path(const char *base, const char *path);

/* Whether `base` is this host at the port of `listen`, as in a shell that was set up to call the gateway. */
bool service_is_gateway(const char *base, const char *listen);

#endif
