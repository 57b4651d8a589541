/* The release that this is. A build may name another: CFLAGS=-DTOLLGATE_VERSION=... */
#ifndef CORE_VERSION_H
#define CORE_VERSION_H

#ifndef TOLLGATE_VERSION
#define TOLLGATE_VERSION "0.1.0"
#endif

#endif
