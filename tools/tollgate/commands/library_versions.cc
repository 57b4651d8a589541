/* Versions of the libraries whose headers speak C++ alone. */
#include "tools/tollgate/commands/library_versions.h"

#include <rocksdb/version.h>

#define SPELL(x) #x
#define SPELL_VALUE(x) SPELL(x)

const char *library_version_rocksdb(void)
{
	return SPELL_VALUE(ROCKSDB_MAJOR) "." SPELL_VALUE(ROCKSDB_MINOR) "." SPELL_VALUE(ROCKSDB_PATCH);
}
