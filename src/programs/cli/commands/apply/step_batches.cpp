#include "cli/commands/apply/step_batches.hpp"

#include <algorithm>
#include <array>

#include "base/json/json.hpp"

namespace p2p {

const std::string& current_digest(const ApplyStep& step, const ChangedDigests& digests) {
  const auto changed = digests.find(step.object);
  return changed == digests.end() ? step.digest : changed->second;
}

std::size_t batch_length(std::span<const ApplyStep> steps) {
  constexpr std::size_t min_steps = 3, max_steps = 1'000;
  constexpr std::size_t max_bytes = std::size_t{512} << 10;  // half of the usual limit of a body
  const ApplyStep& first = steps.front();
  if (first.batch.path.empty()) return 1;
  std::size_t count = 0, bytes = 0;
  for (const ApplyStep& step : steps.first(std::min(steps.size(), max_steps))) {
    if (step.batch != first.batch) break;
    bytes += json::dump(step.body).size() + step.digest.size();
    if (bytes > max_bytes) break;
    ++count;
  }
  return count < min_steps ? 1 : count;
}

Value batch_body(std::span<const ApplyStep> steps, const ChangedDigests& digests) {
  Array parts;
  for (const ApplyStep& step : steps)
    parts.push_back(
        Value{{"path", step.path}, {"if_match", current_digest(step, digests)}, {"body", step.body}});
  return Value::object().set("parts", std::move(parts));
}

bool is_refused_batch(const Error& error) {
  constexpr std::array refusals{Errc::invalid_params, Errc::invalid_request, Errc::conflict,
                                Errc::not_found,      Errc::node_not_found,  Errc::too_large};
  return std::ranges::count(refusals, error.code()) > 0 && error.detail()["partly_done"] != Value(true) &&
         error.detail()["reason"] != Value("outcome_unknown");
}

}  // namespace p2p
