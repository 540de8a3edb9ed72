#include "framework/process_watch.hpp"

#include <algorithm>

namespace p2p {

void ProcessWatch::note_sample(const void* process, const std::string& folder, const ProcessSample& sample) {
  if (sample.at == Instant{}) return;
  const auto [found, is_new] = processes_.try_emplace(process, Process{folder, sample, {}});
  Process& known = found->second;
  if (is_new || sample.at <= known.sample.at) return;
  // The total falls when a descendant leaves the group.
  const double used = std::max(0.0, seconds(sample.cpu - known.sample.cpu));
  known.cpu_percent = 100 * used / seconds(sample.at - known.sample.at);
  known.sample = sample;
}

std::map<std::string, ProcessWatch::Usage> ProcessWatch::usage() const {
  std::map<std::string, Usage> all;
  for (const auto& [id, process] : processes_) {
    Usage& sum = all[process.folder];
    // A runner, which shares the account of its service, may report any number.
    constexpr std::int64_t most_bytes = std::int64_t{1} << 50;
    sum.memory_bytes += std::clamp<std::int64_t>(process.sample.memory_bytes, 0, most_bytes);
    if (process.cpu_percent) sum.cpu_percent = sum.cpu_percent.value_or(0) + *process.cpu_percent;
  }
  return all;
}

void ProcessWatch::note_package(const std::string& folder, const std::string& content,
                                const std::string& package) {
  if (package.empty() && !packages_.contains(folder)) return;
  std::deque<PackageOfContent>& known = packages_[folder];
  std::erase_if(known, [&](const PackageOfContent& each) { return each.first == content; });
  known.emplace_front(content, package);
  if (known.size() > max_packages) known.pop_back();
}

std::string ProcessWatch::package_of(const std::string& folder, const std::string& content) const {
  const auto known = packages_.find(folder);
  if (known == packages_.end()) return {};
  const auto found = std::ranges::find(known->second, content, &PackageOfContent::first);
  return found == known->second.end() ? std::string() : found->second;
}

}  // namespace p2p
