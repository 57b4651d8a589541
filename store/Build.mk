obj-y += kv_log.o receipt.o receipt_print.o kv_rocksdb.o journal.o receipt_block.o receipt_index.o recent.o counters.o schema.o commit.o
obj-y += writer.o reader.o spend.o ledger.o ledger_read.o ledger_check.o retention.o retention_letters.o recovery.o disk_posix.o store.o records.o replica.o sealed.o
obj-y += damage.o disk_maps.o disk_watch.o hook_report.o interim.o journal_list.o kv_flushes.o kv_mark.o
obj-y += check.o cost_items.o counters_keys.o handover_file.o reservations.o savings.o succession.o user_names.o work.o
test-y += store_test vault_thread_test records_test
test-y += receipt_test journal_test savings_test
test-y += retention_test check_test commit_test recent_test reservations_test tag_bounds_test
# The simulation's disk: linked before the library, so that disk_posix.o and kv_rocksdb.o are never pulled from it.
sim_store := disk_sim.o sim_names.o sim_rows.o kv_sim.o
sim-y += $(sim_store)
test-y += disk_maps_test disk_posix_test kv_rocksdb_test disk_sim_test kv_sim_test recovery_sim_test sealed_test
disk_sim_test-y += $(sim_store)
kv_sim_test-y += $(sim_store)
sealed_test-y += $(sim_store)
retention_test-y += $(sim_store)
recovery_sim_test-y += $(sim_store)
test-y += vault_test
vault_test-y += $(sim_store)
