obj-y += arena.o arena_text.o array.o base64.o buffer.o cgroup.o clock.o config_expand.o config_json.o config_memory.o config_report.o config_tree.o
obj-y += glob.o heap.o held_bytes.o json_write.o large.o large_text.o log.o log_format.o mailbox.o metrics.o metrics_print.o nearest.o offload.o pool.o rand.o
obj-y += rand_system.o redact.o resolve.o resolve_known.o schema.o schema_print.o schema_value.o search.o shard.o shard_current.o shard_pause.o shard_thread.o
obj-y += fair.o pace.o spawner.o tally.o tcp_options.o text.o timer.o trie.o ulid.o version.o zone.o
# Every unit program links tests/select.o.
test-y += arena_test arena_text_test config_json_test config_tree_test large_test log_test mailbox_test metrics_test
test-y += nearest_test poison_test pool_test rand_test redact_test resolve_test schema_test slice_test freelist_test tcp_options_test text_test
test-y += fair_test held_bytes_test pace_test shard_test
test-y += array_test base64_test cgroup_test json_write_test list_test spawner_test timer_test trie_test ulid_test zone_test
