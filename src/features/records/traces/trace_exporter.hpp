// TraceExporter: sends finished calls to an OpenTelemetry collector, in batches over OTLP/HTTP.
//
// It has a thread of its own, which writes JSON, so that no call waits for it. A batch that the
// collector does not take at the moment is sent again, with growing delays; meanwhile new calls wait in the queue, and
// are dropped when it is full. Trouble is logged once, with its cause, and once more when it is over.
//
// Threads:  created and destroyed by one thread; `queue` and `stats` any.
// Lifetime: outlives whatever adds to the queue. The destructor sends what still waits, for at most a second.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "base/log/log.hpp"
#include "base/secrets/random.hpp"
#include "net/http_client/outside_http.hpp"
#include "net/loop/loop_thread.hpp"
#include "records/traces/otlp_document.hpp"
#include "records/traces/otlp_settings.hpp"
#include "telemetry/span_queue.hpp"

namespace p2p {

class TraceExporter {
 public:
  TraceExporter(OtlpSettings settings, OtlpDocument document, const Clock& clock, Random& random, Log& log);
  TraceExporter(const TraceExporter&) = delete;
  TraceExporter& operator=(const TraceExporter&) = delete;
  ~TraceExporter();

  [[nodiscard]] SpanQueue& queue() noexcept { return queue_; }
  [[nodiscard]] const OtlpSettings& settings() const noexcept { return settings_; }

  struct Stats {
    std::uint64_t exported = 0, rejected = 0, dropped = 0;  ///< spans: by the collector, for lack of room
    std::uint64_t failures = 0;                             ///< requests that failed
    std::size_t waiting = 0;                                ///< spans in the queue
  };
  [[nodiscard]] Stats stats() const;

  /// How long to wait before the given retry (1, 2, ...); `share`, from 0 to 1, spreads the nodes.
  [[nodiscard]] static std::chrono::milliseconds retry_delay(unsigned retry, double share) noexcept;

 private:
  void send_regularly();
  void send_next();
  void send_batch();
  void on_response(const Result<OutsideResponse>& response);
  void accepted(const std::string& body);
  void retry_later(const std::string& cause, std::optional<std::chrono::seconds> retry_after = {});
  void end_batch();
  void report(const std::string& trouble);
  void end_of_work();

  const OtlpSettings settings_;
  const OtlpDocument document_;
  Random& random_;
  Log& log_;
  SpanQueue queue_;
  std::atomic<std::uint64_t> exported_{0}, rejected_{0}, failures_{0};

  LoopThread thread_;
  // The thread's own:
  OutsideHttp http_{thread_.loop()};
  std::string body_;                             // the batch that is being sent; empty: none
  std::size_t spans_ = 0;                        // in it
  unsigned retries_ = 0;                         // of it
  bool is_waiting_ = false;                      // for the next retry
  std::string trouble_;                          // that was logged and is not over
  std::optional<std::promise<void>> finishing_;  // set: the node ends
};

}  // namespace p2p
