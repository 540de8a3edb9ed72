// LoadRun: repeats a request over several connections and measures the latencies, for `bench`. Each
// connection sends the next request when it has received the response (closed loop).
//
// The connections stay open between runs, so a short first run warms them up.
//
// Threads: the loop's, which run() runs. Lifetime: the client must outlive it.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "client/latencies.hpp"
#include "client/p2p_client.hpp"

namespace p2p {

struct LoadPlan {
  std::string target{}, headers{}, body{};  ///< of a POST
  std::size_t connections = 1;
  std::chrono::milliseconds drain_timeout{30'000};  ///< how long to wait for the last responses at the end
};

struct LoadReport {
  Latencies latencies;                          ///< of successful calls
  std::map<std::string, std::uint64_t> errors;  ///< by name: "overloaded", "node_unreachable"
  std::chrono::nanoseconds took{0};
  bool interrupted = false;

  [[nodiscard]] std::uint64_t failed() const;
};

class LoadRun {
 public:
  LoadRun(P2PClient& client, LoadPlan plan);
  LoadRun(const LoadRun&) = delete;
  LoadRun& operator=(const LoadRun&) = delete;
  ~LoadRun();

  /// Stops after `calls` calls or after `duration`; 0 means no limit, but one of them must be set. Returns
  /// the first error when no call succeeded, and stops at once when that error is permanent.
  [[nodiscard]] Result<LoadReport> run(std::uint64_t calls, std::chrono::milliseconds duration);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace p2p
