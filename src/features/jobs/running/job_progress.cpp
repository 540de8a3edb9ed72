#include "jobs/running/job_progress.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "jobs/kinds/job_kind.hpp"

namespace p2p {

JobProgress::JobProgress(JobRecord& job) : job_(job), by_id_(job.nodes.size()), counted_(job.nodes.size()) {
  std::iota(by_id_.begin(), by_id_.end(), 0U);
  std::ranges::sort(by_id_, {}, [&job](std::uint32_t i) { return std::string_view(job.nodes[i].id); });
  for (std::size_t i = 0; i < job.nodes.size(); ++i) update(i);
}

void JobProgress::update(std::size_t index) {
  const JobNode& node = job_.nodes[index];
  const auto count = [](std::size_t& sum, bool& was, bool is) {
    if (std::exchange(was, is) != is) is ? ++sum : --sum;
  };
  Counted& counted = counted_[index];
  count(awaited_, counted.is_awaited, node.is_awaited());
  count(done_, counted.is_done, node.status == JobNodeStatus::done);
  count(were_off_, counted.was_off, node.certainty == Certainty::was_off);
  count(failed_, counted.has_failed, node.has_failed() && !counted.was_off);
  count(running_alone_, counted.runs_alone, node.status == JobNodeStatus::running && node.goes_alone);
  ready_.erase(index);
  running_.erase(index);
  if (!node.has_ended() && !node.is_awaited())
    (node.status == JobNodeStatus::running ? running_ : ready_).insert(index);
}

std::optional<std::size_t> JobProgress::find(std::string_view node) const {
  const auto found = std::ranges::lower_bound(
      by_id_, node, {}, [this](std::uint32_t i) { return std::string_view(job_.nodes[i].id); });
  if (found == by_id_.end() || job_.nodes[*found].id != node) return std::nullopt;
  return *found;
}

std::size_t JobProgress::reachable_count() const {
  return job_.nodes.size() - (job_.spec.wait_offline ? 0 : were_off_);
}

std::vector<std::size_t> JobProgress::apply_stop_rules() {
  const std::optional<Batch>& most = job_.spec.max_failures;
  if (job_.stopped_by.empty() && most && failed_ > most->limit(reachable_count()))
    job_.stopped_by = "max_failures";
  std::vector<std::size_t> changed;
  if (job_.stopped_by.empty()) return changed;
  for (std::size_t i = 0; i < job_.nodes.size() && ready_.size() + awaited_ > 0; ++i) {
    if (job_.nodes[i].status != JobNodeStatus::waiting) continue;
    job_.skip(job_.nodes[i]);
    update(i);
    changed.push_back(i);
  }
  return changed;
}

std::optional<std::size_t> JobProgress::next_of_first() const {
  for (const std::string& first : job_.spec.first)
    if (const auto index = find(first); index && (ready_.contains(*index) || running_.contains(*index)))
      return index;
  return std::nullopt;
}

std::vector<std::size_t> JobProgress::due() const {
  std::vector<std::size_t> all;
  if (!job_.stopped_by.empty() || ready_.empty()) return all;
  std::size_t busy = running_.size();
  if (busy > 0 && (running_alone_ > 0 || traits_of(job_.spec).completes_batches)) return all;
  if (const std::optional<std::size_t> alone = next_of_first()) {
    if (busy == 0) all.push_back(*alone);
    return all;
  }
  const std::size_t at_once = job_.batch_size(reachable_count());
  for (auto index = ready_.begin(); index != ready_.end() && busy < at_once; ++index) {
    if (job_.nodes[*index].goes_alone && busy > 0) continue;
    all.push_back(*index);
    if (job_.nodes[*index].goes_alone) break;
    ++busy;
  }
  return all;
}

}  // namespace p2p
