#include "tunnel/switchboard.hpp"

#include <vector>

#include "tunnel/stream_joins.hpp"

namespace p2p {

Switchboard::~Switchboard() {
  for (const auto& [ticket, waiting] : waiting_)
    if (waiting.caller.stream != nullptr) waiting.caller.stream->listen({});
}

std::shared_ptr<const void> Switchboard::take_place(const std::string& key, std::size_t limit) {
  std::weak_ptr<const void>& taken = places_[key];
  if (static_cast<std::size_t>(taken.use_count()) >= limit) return nullptr;
  std::shared_ptr<const void> shared = taken.lock();
  if (shared == nullptr) taken = shared = std::make_shared<int>();
  return std::make_shared<std::shared_ptr<const void>>(std::move(shared));  // its copies count as one
}

void Switchboard::connect(Caller caller, const TunnelPtr& node) {
  const std::string ticket = std::to_string(++tickets_);
  const Value notice{{"type", "incoming"},
                     {"ticket", ticket},
                     {"address", caller.origin.address_text()},
                     {"port", caller.origin.port},
                     {"guest", caller.is_guest}};
  if (caller.stream != nullptr)
    caller.stream->listen({.ended = [this, ticket] { refuse(ticket, "the caller has given up"); },
                           .closed = [this, ticket](bool) { waiting_.erase(ticket); }});
  waiting_.emplace(ticket, Waiting{std::move(caller), node, loop_.clock().now() + answer_time});
  node->backlog() > max_backlog ? refuse(ticket, "the node does not read from its tunnel")
                                : node->send(notice);
}

void Switchboard::refuse(const std::string& ticket, std::string_view reason) {
  const auto entry = waiting_.extract(ticket);
  if (entry && entry.mapped().caller.stream != nullptr) entry.mapped().caller.stream->refuse(reason);
}

void Switchboard::answer(const Tunnel& node, std::string_view ticket, const StreamPtr& stream) {
  const auto found = waiting_.find(ticket);
  if (found == waiting_.end() || found->second.node.get() != &node)
    return stream->refuse("nobody waits for this stream");
  Caller caller = std::move(waiting_.extract(found).mapped().caller);
  stream->accept();
  if (caller.is_guest) guests_.push_back(stream);
  if (caller.lifetime.count() > 0)
    loop_.post_at(loop_.clock().now() + caller.lifetime, [weak = std::weak_ptr(stream)] {
      if (const StreamPtr overdue = weak.lock()) overdue->reset();
    });
  if (caller.stream == nullptr)
    return join_socket(loop_, stream, std::move(caller.socket), std::move(caller.place));
  caller.stream->accept();
  join_streams(
      caller.stream, stream, [total = relayed_bytes_](std::size_t count) { *total += count; }, caller.place);
}

void Switchboard::end_guests() {
  for (const auto& guest : std::exchange(guests_, {}))
    if (const StreamPtr stream = guest.lock()) stream->reset();
}

void Switchboard::tick() {
  std::erase_if(guests_, [](const auto& guest) { return guest.expired(); });
  std::vector<std::string> over;
  for (const auto& [ticket, waiting] : waiting_)
    if (!waiting.node->is_open() || waiting.deadline <= loop_.clock().now()) over.push_back(ticket);
  for (const std::string& ticket : over) refuse(ticket, "the node does not respond on its tunnel");
  std::erase_if(places_, [](const auto& place) { return place.second.expired(); });
}

}  // namespace p2p
