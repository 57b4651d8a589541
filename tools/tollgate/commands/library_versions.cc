/* Versions of the libraries whose headers speak C++ alone. */
#include "tools/tollgate/commands/library_versions.h"

#include <rocksdb/version.h>
#include <simdjson.h>

#define SPELL(x) #x
#define SPELL_VALUE(x) SPELL(x)

const char *library_version_rocksdb(void)
{
	return SPELL_VALUE(ROCKSDB_MAJOR) "." SPELL_VALUE(ROCKSDB_MINOR) "." SPELL_VALUE(ROCKSDB_PATCH);
}

/* Its macro has quotes in later versions, and none in earlier ones. */
const char *library_version_simdjson(void)
{
	static const std::string version = std::to_string(simdjson::SIMDJSON_VERSION_MAJOR) + "." +
					   std::to_string(simdjson::SIMDJSON_VERSION_MINOR) + "." +
					   std::to_string(simdjson::SIMDJSON_VERSION_REVISION);

	return version.c_str();
}
