/* Finds the files of the built-in embedders. */
#ifndef ROUTE_CONTENT_SEMANTIC_INSTALLED_H
#define ROUTE_CONTENT_SEMANTIC_INSTALLED_H

/* Opens `path` to read. If that is NULL, opens `name` beside the program or in ../share/tollgate. Returns as open(). */
int installed_open(const char *path, const char *name);

#endif
