/* The version of the program. A build may name another release: CFLAGS=-DTOLLGATE_VERSION=... */
#ifndef CORE_VERSION_H
#define CORE_VERSION_H

/* The release alone: for the names of packages, for documents, and for what providers are told. */
#ifndef TOLLGATE_VERSION
#define TOLLGATE_VERSION "0.2.0"
#endif

/* What an operator is shown: the release, with "+gCOMMIT" in a program that was built from git. JSON needs no escape
 * for it. */
extern const char tollgate_version[];

#endif
