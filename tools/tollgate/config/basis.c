#include "tools/tollgate/config/basis.h"

#include "core/pack.h"
#include "route/settings/load.h"
#include "route/settings/tables.h"
#include "tools/tollgate/config/encrypted.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

enum { MEMORY_BYTES_MAX = 1 << 30, FRAME_BYTES = 256 };

struct slice shared_version_pack(const struct shared_version *version, struct config_memory *memory)
{
	size_t capacity = FRAME_BYTES + version->salt.size + version->actor.size + version->ancestors.size +
			  version->text.size + version->prices.size + version->api_changes.size;
	struct packer writer = packer_over(config_alloc(memory, capacity, 1), capacity);

	pack_u64(&writer, version->stamp.generation);
	pack_u64(&writer, version->stamp.id);
	pack_string(&writer, version->salt);
	pack_string(&writer, version->actor);
	pack_string(&writer, version->ancestors);
	pack_string(&writer, version->text);
	pack_string(&writer, version->prices);
	pack_string(&writer, version->api_changes);
	pack_bytes(&writer, &version->published, sizeof(version->published));
	return packed(&writer);
}

bool shared_version_unpack(struct shared_version *version, struct slice bytes)
{
	struct unpacker reader = unpacker_over(bytes);

	*version = (struct shared_version){0};
	version->stamp.generation = unpack_u64(&reader);
	version->stamp.id = unpack_u64(&reader);
	version->salt = unpack_string(&reader);
	version->actor = unpack_string(&reader);
	version->ancestors = unpack_string(&reader);
	version->text = unpack_string(&reader);
	version->prices = unpack_string(&reader);
	if (unpack_has_more(&reader)) {
		const char *published;

		version->api_changes = unpack_string(&reader);
		published = unpack_bytes(&reader, sizeof(version->published));
		if (published)
			memcpy(&version->published, published, sizeof(version->published));
	}
	return !reader.bad && version->stamp.id;
}

/* ---- the files ---- */

static int read_file(const char *data_dir, const char *name, struct slice *content, struct config_memory *memory)
{
	char path[PATH_MAX + NAME_MAX], *data = NULL;
	size_t size = 0;
	int rc;

	snprintf(path, sizeof(path), "%s/%s", data_dir, name);
	rc = settings_read_file(path, &data, &size);
	*content = rc == 0 ? encrypted_unseal(slice_of(data, size), data_dir, memory) : SLICE("");
	free(data);
	return content->data ? rc : -EBADMSG;
}

struct slice basis_seal_version(const char *data_dir, const struct stored_version *stored, struct config_memory *memory)
{
	struct slice head = parts_join(slice_of(&stored->file_sections, sizeof(struct hash)),
		stored->overruled ? SLICE("1") : SLICE("0"), memory);

	return encrypted_seal(
		parts_join(head, shared_version_pack(&stored->version, memory), memory), data_dir, memory);
}

static int read_version(const char *data_dir, struct stored_version *stored, struct config_memory *memory)
{
	struct slice content;
	int rc = read_file(data_dir, BASIS_VERSION_FILE, &content, memory);

	if (rc < 0)
		return rc;
	if (!shared_version_unpack(&stored->version, slice_after(content, sizeof(struct hash) + 1)))
		return -EBADMSG;
	memcpy(&stored->file_sections, content.data, sizeof(struct hash));
	stored->overruled = content.data[sizeof(struct hash)] == '1';
	return 0;
}

/* Secrets that cannot be read are fetched again. */
static struct slice read_secrets(const char *data_dir, struct config_memory *memory)
{
	struct slice secrets;

	return read_file(data_dir, BASIS_SECRETS_FILE, &secrets, memory) == 0 ? secrets : SLICE("");
}

struct slice basis_seal_secrets(const char *data_dir, struct slice secrets, struct config_memory *memory)
{
	return encrypted_seal(parts_join(read_secrets(data_dir, memory), secrets, memory), data_dir, memory);
}

struct slice basis_reveal(struct slice yaml, const char *data_dir, struct config_memory *memory)
{
	return encrypted_reveal(yaml, data_dir, read_secrets(data_dir, memory), memory).text;
}

/* ---- a load ---- */

struct making {
	const struct basis_request *request;
	struct config_basis *basis;
	struct config_memory scratch;
	struct config_parts parts;
	const char *data_dir;
};

static struct slice keep(struct making *making, struct slice bytes)
{
	return parts_join(bytes, SLICE(""), &making->basis->memory);
}

/* False: there is none. */
static bool find_version(struct making *making)
{
	const struct stored_version *draft = making->request->draft;
	struct config_basis *basis = making->basis;
	struct config_report *report = making->request->inspects ? &basis->warnings : &basis->errors;
	int rc = draft ? 0 : read_version(making->data_dir, &basis->stored, &basis->memory);

	if (draft) {
		basis->stored = *draft;
		return draft->version.stamp.id && shared_version_unpack(&basis->stored.version,
							  shared_version_pack(&draft->version, &basis->memory));
	}
	if (rc == -EBADMSG)
		config_complain(report, 0, 0,
			"%.200s/" BASIS_VERSION_FILE
			" cannot be decrypted (expected it undamaged, and its key in TOLLGATE_KEK, "
			"TOLLGATE_KEK_PREVIOUS or kek; remove the file to fetch it from the other nodes again)",
			making->data_dir);
	else if (rc < 0 && rc != -ENOENT)
		config_complain(report, 0, 0, "the shared configuration in %.200s cannot be read: %s", making->data_dir,
			strerror(-rc));
	return rc == 0;
}

static void use_version(struct making *making)
{
	const struct config_parts *parts = &making->parts;
	struct config_basis *basis = making->basis;
	struct slice shared =
		parts_read_shared(parts, basis->stored.version.text, making->request->fixes_keys, &making->scratch);

	if (!shared.data)
		config_complain(&basis->errors, 0, 0,
			"the shared configuration has a section that this node keeps for itself, or is not valid YAML");
	basis->differs = parts->shared_plain.size && !slice_equal(parts->shared_plain, shared) &&
			 memcmp(&basis->sections, &basis->stored.version.published, sizeof(struct hash)) != 0;
	basis->ignores_edit =
		basis->differs && memcmp(&basis->sections, &basis->stored.file_sections, sizeof(struct hash)) != 0;
	if (basis->ignores_edit)
		config_complain(&basis->warnings, 0, 0,
			"sections that the cluster shares were edited in this file, and the edit is not applied "
			"(cluster.shared_config): `tollgate reload --publish` applies it at every node");
	for (struct slice rest = parts->own_in_place; rest.size; slice_cut(&rest, '\n'))
		basis->file_lines++;
	basis->yaml = parts_join(parts->own_in_place, basis->stored.version.text, &basis->memory);
}

static void use_secrets(struct making *making, bool joins)
{
	struct config_basis *basis = making->basis;
	struct revealed revealed = encrypted_reveal(
		basis->file, making->data_dir, read_secrets(making->data_dir, &making->scratch), &making->scratch);

	basis->yaml = keep(making, revealed.text);
	basis->secrets = keep(making, revealed.known);
	if (!revealed.unknown.size || !joins)
		return;
	if (!making->request->may_wait) {
		config_complain(&basis->errors, 0, 0,
			"this node lacks the key of an encrypted secret (if another node has the same secret in its "
			"file, restart this one, which then fetches it)");
		return;
	}
	config_complain(&basis->warnings, 0, 0,
		"this node lacks the key of an encrypted secret, and fetches the secret when it joins the cluster: until "
		"then it reads only its own sections, and is not ready");
	basis->wanted = keep(making, revealed.unknown);
	basis->yaml = keep(making, making->parts.own_in_place);
}

/* The load itself reports what is wrong with the text. */
static void resolve(struct making *making)
{
	const struct basis_request *request = making->request;
	struct settings *settings = config_alloc(&making->scratch, 1, sizeof(*settings));
	struct config_report ignored;
	struct schema_walk walk = {.memory = &making->scratch, .errors = &ignored, .warnings = &ignored};
	const struct config_node *root;

	config_report_init(&ignored, &making->scratch);
	root = config_parse(&request->source, &making->scratch, &ignored);
	if (!settings || !config_member(root, "cluster") ||
		!parts_split(&making->parts, request->source.yaml, request->fixes_keys, &making->scratch))
		return;
	schema_read(&walk, &cluster_schema, config_member(root, "cluster"), root, settings);
	making->data_dir = request->data_dir ? request->data_dir : encrypted_data_dir(root);
	making->basis->sections = hash_of(making->parts.shared_plain);
	making->basis->shares = settings->cluster.shared_config;
	if (making->basis->shares && find_version(making) &&
		shared_version_has_sections(&making->basis->stored.version))
		use_version(making);
	else if (!making->basis->errors.count)
		use_secrets(making, settings->cluster.enabled && settings->cluster.join.count);
}

struct config_basis *basis_make(const struct basis_request *request)
{
	struct making making = {request, .basis = calloc(1, sizeof(*making.basis))};
	struct config_basis *basis = making.basis;
	bool failed;

	if (!basis)
		return NULL;
	config_memory_init(&basis->memory, MEMORY_BYTES_MAX);
	config_memory_init(&making.scratch, MEMORY_BYTES_MAX);
	config_report_init(&basis->errors, &basis->memory);
	config_report_init(&basis->warnings, &basis->memory);
	basis->yaml = request->source.yaml;
	basis->file_hash = hash_of(basis->yaml);
	if (slice_contains(basis->yaml, SLICE("cluster"))) { /* Otherwise the text is not read twice, nor kept. */
		basis->yaml = basis->file = keep(&making, basis->yaml);
		resolve(&making);
	}
	failed = making.scratch.failed || basis->memory.failed;
	config_memory_fini(&making.scratch);
	if (failed)
		basis_free(basis);
	return failed ? NULL : basis;
}

void basis_free(void *basis)
{
	config_memory_fini(&((struct config_basis *)basis)->memory);
	free(basis);
}

struct config_basis *basis_of(const struct settings *settings)
{
	return settings_attachment(settings);
}
