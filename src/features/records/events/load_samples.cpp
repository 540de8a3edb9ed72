#include "records/events/load_samples.hpp"

#include <utility>

#include "base/json/json.hpp"

namespace p2p {

void LoadSamples::set_wanted(bool wanted) {
  if (wanted == (timer_ != 0)) return;
  if (wanted) return take(first_interval);
  executor_.cancel(std::exchange(timer_, 0));
  newest_.clear();
}

void LoadSamples::take(std::chrono::milliseconds next) {
  timer_ = executor_.post_at(executor_.clock().now() + next, [this] { take(interval); });
  newest_ = read_();
  taken_at_ = executor_.clock().wall();
  ++number_;
  on_sample_();
}

void LoadSamples::append(const NodeFilter& filter, std::string& text) const {
  Value nodes = Value::object();
  for (const NodeLoad& load : newest_)
    if (filter.matches(load.node)) nodes.set(load.node.id, load.figures);
  text.append("event: samples\ndata: ");
  json::write(Value{{"at", rfc3339(taken_at_)}, {"nodes", std::move(nodes)}}, text);
  text.append("\n\n");
}

}  // namespace p2p
