// NginxUnit: the node's side of packaging/reload-nginx, which runs as root. They talk through files in the endpoints folder:
//
//   .reload-nginx      the node's request; p2p-admin-nginx.path waits for it
//   .nginx-reloading   the same file, renamed while the script works; it is deleted when nginx has new workers
//   .nginx-failed      the same file, renamed after a failure
//
// Threads: the main loop, except `request_reload`.
#pragma once

#include <filesystem>
#include <string>

#include "base/result.hpp"
#include "base/time/clock.hpp"

namespace p2p {

class NginxUnit {
 public:
  static constexpr std::chrono::seconds longest_reload{25};

  /// The link that exists while the unit is enabled; empty if the unit does not watch this folder.
  [[nodiscard]] static std::filesystem::path enabling_link(const std::filesystem::path& folder);
  /// Call it after nginx.conf has changed. A request that still waits covers this one too.
  [[nodiscard]] static Result<void> request_reload(const std::filesystem::path& folder, Instant now);

  NginxUnit(const Clock& clock, std::filesystem::path folder, std::filesystem::path link)
      : clock_(clock), folder_(std::move(folder)), link_(std::move(link)), started_(clock.now()) {}

  /// Whether the requests up to that time have been dealt with. systemd starts no unit while the machine shuts down, so
  /// with `is_node_stopping` only a reload that has begun counts.
  [[nodiscard]] bool has_finished(Instant requested, bool is_node_stopping) const;
  /// Empty if nothing has failed or is overdue.
  [[nodiscard]] std::string problem() const;
  /// Asks again while there is a problem. Call it once a second.
  void retry();

 private:
  /// Instant::max() if there is no such file.
  [[nodiscard]] Instant request_time(const char* file) const;
  [[nodiscard]] Instant oldest_open_request(bool counts_waiting) const;

  const Clock& clock_;
  const std::filesystem::path folder_, link_;
  const Instant started_;
  Instant next_retry_{};
};

}  // namespace p2p
