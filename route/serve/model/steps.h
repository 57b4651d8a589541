/* The steps that only model calls take; steps.c has their table. A step_model_*() wraps the shared step. */
#ifndef ROUTE_SERVE_MODEL_STEPS_H
#define ROUTE_SERVE_MODEL_STEPS_H

#include "route/serve/call/steps.h"

extern const struct call_step_row model_call_steps[CALL_DONE];

call_step_function step_model_received, step_read;                         /* read.c */
call_step_function step_expand_references, step_references_expanded;       /* keep.c */
call_step_function step_keep_turn, step_turn_kept, step_model_keep_replay; /* keep.c */
call_step_function step_extend_conversation, step_conversation_replied;    /* keep_conversation.c */
call_step_function step_background, step_background_stored;                /* background.c */
call_step_function step_endpoint, step_session_found;                      /* endpoint.c */
call_step_function step_check_output;                                      /* endpoint_schema.c */
call_step_function step_cache_key, step_cache_find, step_cache_found;      /* cache_find.c */
call_step_function step_semantic, step_semantic_resume;                    /* semantic.c */
call_step_function step_share, step_shared, step_lead, step_lead_fetched;  /* cache_share.c */
call_step_function step_play, step_play_on;                                /* cache_play.c */
call_step_function step_cache_store;                                       /* cache_store.c */
call_step_function step_guard, step_guard_woken;                           /* guard_request.c */
call_step_function step_guard_answer, step_guard_answer_woken;             /* guard_answer.c */
call_step_function step_plan;                                              /* plan.c */
call_step_function step_assets_found;                                      /* assets.c */
call_step_function step_price;                                             /* price.c */
call_step_function step_attempt, step_attempt_ended;                       /* attempts.c */
call_step_function step_settle, step_model_answer;                         /* answer.c */
call_step_function step_model_refuse, step_model_fail, step_model_abandon; /* answer.c */
call_step_function step_model_receipt;                                     /* receipt.c */
call_step_function step_shadow;                                            /* shadow.c */

#endif
