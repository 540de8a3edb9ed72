#include "node/peer_usage.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace p2p {
namespace {

constexpr std::chrono::seconds min_request_interval{1};
constexpr std::array<std::string_view, 7> figure_names{
    "cpu_percent", "memory_percent", "calls_per_second", "errors_per_second", "p50_ms", "p95_ms", "running"};

bool is_number(const Value& value) {
  return value.kind() == Value::Kind::real || value.kind() == Value::Kind::integer;
}

}  // namespace

std::optional<PeerUsage::Usage> PeerUsage::get(const std::string& node) {
  request_if_old(node);
  const Node& known = nodes_[node];
  if (!known.received_at) return std::nullopt;
  return Usage{known.figures["cpu_percent"].as_double(), known.figures["memory_percent"].as_double(),
               std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - *known.received_at)};
}

Value PeerUsage::figures(std::string_view node, std::chrono::milliseconds limit) const {
  const auto known = nodes_.find(node);
  const bool is_recent = known != nodes_.end() && known->second.received_at &&
                         clock_.now() - *known->second.received_at <= limit;
  return is_recent ? known->second.figures : Value();
}

Value PeerUsage::failed_services(const Value& services) {
  Value failed = Value::object();
  if (!services.is_object()) return failed;
  for (const auto& [name, reason] : services.as_object()) {
    if (failed.size() == max_failed_services) break;
    if (!reason.is_string() || name.size() > max_reason_bytes) continue;
    const std::string_view text = reason.as_string();
    std::size_t end = std::min(text.size(), max_reason_bytes);
    while (end > 0 && end < text.size() && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U) --end;
    failed.set(name, std::string(text.substr(0, end)));
  }
  return failed;
}

void PeerUsage::refresh(std::vector<std::string> nodes) {
  const auto asked = [this](const std::string& node) {
    const auto known = nodes_.find(node);
    return known == nodes_.end() ? Instant{} : known->second.requested_at;
  };
  std::ranges::sort(nodes, {}, asked);
  if (nodes.size() > max_refreshed) nodes.resize(max_refreshed);
  waiting_.assign(std::make_move_iterator(nodes.begin()), std::make_move_iterator(nodes.end()));
  request_waiting();
}

/// A loop, since a request that fails inside `fetch_` gets here again.
void PeerUsage::request_waiting() {
  if (std::exchange(is_requesting_, true)) return;
  while (!waiting_.empty() && pending_ < max_requests) {
    const std::string node = std::move(waiting_.front());
    waiting_.pop_front();
    request_if_old(node);
  }
  is_requesting_ = false;
}

void PeerUsage::request_if_old(const std::string& node) {
  const Instant now = clock_.now();
  Node& entry = nodes_[node];
  const bool is_old = entry.requested_at == Instant{} || now - entry.requested_at >= min_request_interval;
  if (pending_ >= max_requests || entry.pending || !is_old) return;
  entry.requested_at = now;
  entry.pending = true;
  ++pending_;
  fetch_(node, [this, node](const Result<Value>& figures) { on_response(node, figures); });
}

/// A node that does not respond keeps its old values, whose age shows it.
void PeerUsage::on_response(const std::string& node, const Result<Value>& figures) {
  Node& entry = nodes_[node];
  entry.pending = false;
  --pending_;
  if (figures && figures->is_object() && is_number((*figures)["cpu_percent"]) &&
      is_number((*figures)["memory_percent"])) {
    entry.figures = Value::object();
    for (const std::string_view name : figure_names)
      if (const Value& figure = (*figures)[name]; is_number(figure)) entry.figures.set(name, figure);
    if (Value failed = failed_services((*figures)["failed_services"]); failed.size() > 0)
      entry.figures.set("failed_services", std::move(failed));
    entry.received_at = clock_.now();
  }
  request_waiting();
}

}  // namespace p2p
