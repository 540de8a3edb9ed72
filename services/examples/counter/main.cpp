// counter: a shared counter. Shows threadsafe methods, cached results, streams and progress.
#include <atomic>

#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "counter";

  Run() { info.description = "A counter that streams its changes"; }

  // threadsafe: runs on the event loop where the call arrives, not on the service's home loop. Several calls
  // can run at the same time, so the data they use must be thread-safe: here an atomic.
  SERVICE_METHOD(add, (by = 1), description = "Adds to the total", public = true, role = "operator",
                 threadsafe = true);
  std::int64_t add(std::int64_t by) {
    if (by < 1 || by > 1'000'000) throw Error(Errc::invalid_params, "by: must be 1 to 1000000");
    return total_.fetch_add(by, std::memory_order_relaxed) + by;
  }

  struct Total {
    std::int64_t total = 0;
    std::string at;
  };

  // cache_ttl: for one second after a call, the node returns its result again without calling the method.
  SERVICE_METHOD(get_total, (), description = "Returns the total, cached for up to a second", public = true,
                 role = "viewer", cache_ttl = 1);
  Total get_total() { return {total_.load(std::memory_order_relaxed), timestamp()}; }

  // stream: the result is sent item by item. co_yield waits while 64 items are unread, and throws when the
  // reader has disconnected. The stream ends after `changes` changes or when the timeout has passed.
  SERVICE_METHOD(watch, (changes = 10), description = "Streams the current total and each increase",
                 public = true, role = "viewer", stream = true, timeout = 600);
  Stream<Total> watch(int changes) {
    if (changes < 0 || changes > 10'000) throw Error(Errc::invalid_params, "changes: must be 0 to 10000");
    Total last = get_total();
    co_yield last;
    while (changes > 0) {
      co_await sleep(100_ms);  // throws as soon as the reader disconnects
      if (Total now = get_total(); now.total != last.total) {
        co_yield last = now;
        --changes;
      }
    }
  }

  // progress: the latest report is sent to the caller if it listens for progress, and dropped otherwise.
  SERVICE_METHOD(count_to, (to, step_ms = 10), description = "Adds one at a time and reports its progress",
                 public = true, role = "operator", timeout = 600);
  Task<std::int64_t> count_to(std::int64_t to, std::int64_t step_ms) {
    if (to < 1 || to > 1'000'000) throw Error(Errc::invalid_params, "to: must be 1 to 1000000");
    for (std::int64_t done = 0; done < to; ++done) {
      co_await progress(static_cast<double>(done) / static_cast<double>(to), "counting");
      co_await sleep(Duration{step_ms * 1'000'000});
      add(1);
    }
    co_return total_.load(std::memory_order_relaxed);
  }

 private:
  std::atomic<std::int64_t> total_{0};
};

EXPORT_SERVICE(Run)
