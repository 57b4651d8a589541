/*
 * A body that goes to the provider as it arrives: an uploaded form, or Anthropic's list of requests. Its end is held
 * back until all of it has passed, so a provider never has the whole of what the gateway refuses.
 */
#ifndef ROUTE_SERVE_BATCHES_INTAKE_H
#define ROUTE_SERVE_BATCHES_INTAKE_H

#include "proto/http/multipart.h"
#include "route/serve/batches/call.h"
#include "route/serve/batches/envelope.h"
#include "route/serve/batches/splitter.h"
#include "route/serve/model/line.h"

struct upload_form {
	enum { FORM_HEAD, FORM_CONTENT, FORM_TAIL } part;
	struct slice boundary;
	struct text head, tail; /* all before the file's content, and all behind it */
	struct multipart_content content;
	struct slice unmatched; /* of a boundary that the content may still begin with; NULL data: it does not */
	struct slice purpose;   /* NULL data: it has not come */
	size_t file_head_at;    /* in `head`: where the boundary before the file begins */
	size_t sent_head_bytes; /* the size of `head` as the client sent it; 0: the file's name is not checked yet */
};

/* How far the current line has come. It lies in the splitter, which is lent until all of it has passed. */
enum line_stage {
	LINE_NONE,
	LINE_READING,  /* the offload thread reads its envelope */
	LINE_CHECKING, /* its request is in model/line.h */
	LINE_PASSING,  /* it goes to the provider, a window at a time */
};

struct intake {
	struct object_call *call;
	struct paced_work turn; /* goes on with the lines, when the shard had no time */
	uint64_t received_bytes;
	bool ended;
	enum { INTAKE_UNDECIDED, INTAKE_PLAIN, INTAKE_LINES } mode;
	struct upload_form form;
	struct splitter content;
	struct text label; /* the document that labels.c checks */
	/* Of lines. */
	uint64_t line_number;
	enum line_stage stage;
	struct envelope envelope;
	struct offload_job reading;
	struct json_parser *reader; /* that job's, which closes it */
	struct line line;
	unsigned passed_pieces; /* of line.body */
	size_t passed_bytes;    /* of its next piece */
	struct text written;    /* the next window for the provider */
	struct text entries;    /* job_mixed_entry() of each line */
	struct text advisors;
	struct text side_models; /* as in struct file_checks */
	unsigned side_model_count;
};

/* ---- intake.c ---- */

bool intake_open(struct object_call *call); /* false: base.error */
void intake_add(struct object_call *call, struct slice piece, bool last);
object_step intake_pump;

/* Sends what precedes the content, unless that was done. Returns CALL_NEXT or CALL_FAIL. */
enum call_step intake_connect(struct intake *intake);

/* ---- labels.c ---- */

call_step_function labels_open_guard;

/* False: base.error. The first may replace *name, and comes before any custom_id. */
bool labels_check_file_name(struct intake *intake, struct slice *name);
bool labels_check_custom_id(struct intake *intake); /* of the current line */

/* ---- upload.c ---- */

bool form_add(struct intake *intake, struct slice piece); /* false: base.error */
bool form_end(struct intake *intake);                     /* likewise */
bool form_check_name(struct intake *intake);              /* likewise; may write the head anew, and be repeated */
object_step upload_finish;

/* ---- lines.c ---- */

/*
 * These do a short piece of the work on a line, and intake->stage says whether more is left. They return CALL_NEXT,
 * CALL_FAIL, or CALL_WAIT if a reply is pending.
 */
enum call_step lines_begin_one(struct intake *intake, struct slice line);
enum call_step lines_go_on(struct intake *intake);

enum call_step lines_close(struct intake *intake); /* completes call->record */

#endif
