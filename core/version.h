/* The version of the program. A build may name another release: CFLAGS=-DTOLLGATE_VERSION=... */
#ifndef CORE_VERSION_H
#define CORE_VERSION_H

/* The release number alone, for package names, documents and requests to providers. */
#ifndef TOLLGATE_VERSION
#define TOLLGATE_VERSION "0.8.0"
#endif

/* The version shown to operators: the release, plus "+gCOMMIT" if built from git. Needs no escaping in JSON. */
extern const char tollgate_version[];

#endif
