/* Fuzzes the escrow's messages and records: what is read fits its writer's buffer, and reads the same again. */
#include "fuzz/input.h"
#include "route/metering/escrow/formats.h"

static void check_message(uint8_t type, struct slice body)
{
	uint8_t bytes[ESCROW_MESSAGE_BYTES_MAX];
	struct packer writer = PACKER(bytes);
	struct escrow_message message, again;
	bool read;

	if (!escrow_message_read(type, body, &message))
		return;
	assert(escrow_end_day(&message.id) > message.id.first_day);
	escrow_message_write(&writer, message);
	read = escrow_message_read(type, packed(&writer), &again);
	assert(read && again.lent == message.lent && again.spent == message.spent && again.node == message.node);
}

static void check_row(struct slice value)
{
	uint8_t bytes[ESCROW_ROW_BYTES_MAX];
	struct packer writer = PACKER(bytes);
	struct unpacker entries, ceilings;
	struct escrow_ceiling ceiling;
	struct escrow_entry entry;
	struct escrow_row row;
	uint64_t count = 0;

	if (!escrow_row_read(value, &row, &entries))
		return;
	for (; escrow_entry_code(codec_reading(&entries), &entry); count++)
		assert(entry.lent >= 0 && entry.lent <= ESCROW_AMOUNT_MAX);
	escrow_row_write(&writer, &row);
	escrow_row_write_end(&writer, &row);
	escrow_row_write_ancestor(&writer, &row);
	assert(count == row.entry_count && !writer.full);
	ceilings = unpacker_over(row.ceilings);
	for (count = 0; escrow_ceiling_code(codec_reading(&ceilings), &ceiling); count++)
		assert(ceiling.amount >= 0 && ceiling.amount <= ESCROW_AMOUNT_MAX);
	assert(count == row.ceiling_count);
}

static void check_home(struct slice value)
{
	uint8_t bytes[ESCROW_HOME_BYTES_MAX];
	struct packer writer = PACKER(bytes);
	struct escrow_term term, again;
	uint64_t consent;
	bool read;

	if (!escrow_home_read(value, &consent, &term))
		return;
	escrow_home_write(&writer, consent, term);
	read = escrow_home_read(packed(&writer), &consent, &again);
	assert(read && again.holder == term.holder && again.count == term.count && again.guarded == term.guarded);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	check_message(data[0], slice_of(data + 1, size - 1));
	check_row(slice_of(data + 1, size - 1));
	check_home(slice_of(data + 1, size - 1));
	return 0;
}
