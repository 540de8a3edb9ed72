#include "endpoints/old_workers.hpp"

#include <filesystem>

#include "base/files/read_text.hpp"
#include "base/threads/pool_job.hpp"

namespace p2p {
namespace {

/// Reading a command line can hang with its process, so the name is checked first.
std::vector<std::string> old_worker_pids(const std::string& proc) {
  constexpr std::string_view title = "nginx: worker process is";  // "shutting down", unless it was cut
  std::vector<std::string> pids;
  std::error_code error;
  for (std::filesystem::directory_iterator it(proc, error), end; !error && it != end; it.increment(error)) {
    const std::string name = read_text(it->path() / "comm");
    if ((name.starts_with("nginx") || name.starts_with("openresty")) &&
        read_text(it->path() / "cmdline", title.size()) == title)
      pids.push_back(it->path().filename().string());
  }
  return pids;
}

}  // namespace

void OldWorkers::find(Done done) {
  waiting_.push_back(std::move(done));
  search();
}

void OldWorkers::search() {
  if (is_searching_ || waiting_.empty()) return;
  is_searching_ = true;
  run_on_pool(
      loop_, alive_, [proc = proc_] { return old_worker_pids(proc); },
      [this, waiting = std::exchange(waiting_, {})](const std::vector<std::string>& pids) mutable {
        is_searching_ = false;
        const std::optional<std::chrono::milliseconds> age = remember(pids);
        for (Done& done : waiting) done(age);
        search();
      });
}

std::optional<std::chrono::milliseconds> OldWorkers::remember(const std::vector<std::string>& pids) {
  const Instant now = loop_.clock().now();
  const std::map<std::string, Instant> before = std::exchange(first_seen_, {});
  Instant latest = Instant::min();
  for (const std::string& pid : pids) {
    const auto known = before.find(pid);
    first_seen_[pid] = known == before.end() ? now : known->second;
    latest = std::max(latest, first_seen_[pid]);
  }
  if (pids.empty()) return std::nullopt;
  return std::chrono::duration_cast<std::chrono::milliseconds>(now - latest);
}

}  // namespace p2p
