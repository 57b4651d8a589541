#include "store/kv_flushes.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstring>
#include <memory>
#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/rate_limiter.h>
#include <thread>
#include <vector>

namespace
{

/* Each handle of the C API begins with the object that it wraps. */
template <typename Object, typename Handle> Object &unwrap(Handle *handle)
{
	return *reinterpret_cast<Object *>(handle);
}

class table_watcher : public rocksdb::EventListener
{
      public:
	table_watcher(void (*function)(void *), void *argument) : changed(function), context(argument)
	{
	}
	void OnFlushCompleted(rocksdb::DB *, const rocksdb::FlushJobInfo &) override
	{
		changed(context);
	}
	void OnCompactionCompleted(rocksdb::DB *, const rocksdb::CompactionJobInfo &) override
	{
		changed(context);
	}

      private:
	void (*changed)(void *);
	void *context;
};

/*
 * In the rate limiter of RocksDB 7.8, one writer has to wake the next, and it can miss that. The flush then never ends,
 * nor does any write behind it (RocksDB's issue 11742). Here each writer sleeps until its own turn.
 */
class pacer : public rocksdb::RateLimiter
{
      public:
	pacer(int64_t rate, int64_t burst) : bytes_a_second(rate), burst_bytes(burst)
	{
	}
	using rocksdb::RateLimiter::Request;
	void Request(int64_t bytes, rocksdb::Env::IOPriority, rocksdb::Statistics *) override
	{
		const std::chrono::nanoseconds share(bytes * std::nano::den / bytes_a_second);
		const clock::time_point now = clock::now();
		clock::time_point turn = next_turn;

		while (!next_turn.compare_exchange_weak(turn, std::max(turn, now) + share))
			;
		std::this_thread::sleep_for(turn - now);
	}
	int64_t GetSingleBurstBytes() const override
	{
		return burst_bytes;
	}
	int64_t GetBytesPerSecond() const override
	{
		return bytes_a_second;
	}
	/* The rate is fixed, and nothing reads the totals. */
	void SetBytesPerSecond(int64_t) override
	{
	}
	int64_t GetTotalBytesThrough(rocksdb::Env::IOPriority) const override
	{
		return 0;
	}
	int64_t GetTotalRequests(rocksdb::Env::IOPriority) const override
	{
		return 0;
	}

      private:
	using clock = std::chrono::steady_clock;
	const int64_t bytes_a_second, burst_bytes;
	std::atomic<clock::time_point> next_turn;
};

bool is_flushing(rocksdb::DB *db)
{
	uint64_t count = 0;

	return db->GetAggregatedIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &count) && count;
}

} /* namespace */

void kv_flushes_watch(rocksdb_options_t *options, void (*changed)(void *context), void *context)
{
	unwrap<rocksdb::Options>(options).listeners.push_back(std::make_shared<table_watcher>(changed, context));
}

void kv_flushes_pace(rocksdb_options_t *options, int64_t bytes_a_second, int64_t burst_bytes)
{
	unwrap<rocksdb::Options>(options).rate_limiter = std::make_shared<pacer>(bytes_a_second, burst_bytes);
}

char *kv_flushes_run(rocksdb_t *db, rocksdb_column_family_handle_t *const *families, unsigned count, bool wait)
{
	std::vector<rocksdb::ColumnFamilyHandle *> handles(count);
	rocksdb::FlushOptions options;

	if (!wait && is_flushing(unwrap<rocksdb::DB *>(db)))
		return nullptr;
	for (unsigned i = 0; i < count; i++)
		handles[i] = unwrap<rocksdb::ColumnFamilyHandle *>(families[i]);
	options.wait = wait;
	rocksdb::Status status = unwrap<rocksdb::DB *>(db)->Flush(options, handles);

	return status.ok() ? nullptr : strdup(status.ToString().c_str());
}
