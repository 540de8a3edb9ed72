// Repeats a call or an event; for measurements.
#include <chrono>
#include <memory>

#include <p2p/cluster.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  struct Figures {
    std::int64_t succeeded;
    double seconds;
  };
  /// `what` is "emit" or "call".
  SERVICE_METHOD(many, (what, seconds, in_flight, event = "tick"), public = true);
  Task<Figures> many(std::string what, double seconds, int in_flight, std::string event) {
    const auto series = std::make_shared<Series>(what, seconds, in_flight, *this);
    for (int i = 0; i < in_flight; ++i) spawn("lane", [this, series, event] { return lane(series, event); });
    co_await series->done;
    if (series->error) throw Error(*series->error);
    co_return Figures{series->succeeded, series->elapsed()};
  }

  SERVICE_METHOD(successes, (method, times), public = true);
  Task<int> successes(std::string method, int times) {
    int succeeded = 0;
    for (int i = 0; i < times; ++i)
      if (co_await proxy["receiver"][method]().outcome()) ++succeeded;
    co_return succeeded;
  }

 private:
  using Clock = std::chrono::steady_clock;
  struct Series {
    Series(const std::string& what, double limit, int lanes, Run& run)
        : emits(what == "emit"), seconds(limit), running(lanes), done(run) {}
    [[nodiscard]] double elapsed() const {
      return std::chrono::duration<double>(Clock::now() - begun).count();
    }

    bool emits;
    double seconds;
    int running;
    Signal done;
    Clock::time_point begun = Clock::now();
    std::int64_t succeeded = 0;
    std::optional<Error> error;
  };

  Task<> lane(std::shared_ptr<Series> series, std::string event) {
    const std::string name = "sender." + event, handler = "on_" + event;
    const std::vector<std::string> required{"receiver"};
    const Value data{{"n", 1}};
    try {
      while (series->elapsed() < series->seconds) {
        if (series->emits)
          co_await cluster::emit(*this, event, data, required);
        else
          co_await proxy["receiver"][handler]("name"_a = name, "data"_a = data);
        ++series->succeeded;
      }
    } catch (const Error& error) {
      series->error = error;
    }
    if (--series->running == 0) series->done.set();
  }
};
EXPORT_SERVICE(Run)
