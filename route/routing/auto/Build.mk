# How hard a request is, for `auto`; the weights' header is tools/generate/score's.
obj-y += agreement.o analysis.o analysis_terms.o decision.o decision_print.o rank.o rules.o score.o
test-y += agreement_test decision_test score_test rank_test rules_test
test-y += rank_work_test
$B/route/routing/auto/tests/rank_work_test.o: own_flags = -finstrument-functions
