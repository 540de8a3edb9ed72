#include "leases/lease_link.hpp"

#include "fleet/writer_relay.hpp"
#include "host/process_fence.hpp"
#include "model/value_text.hpp"

namespace p2p {

bool LeaseLink::Waiting::deliver(const Value& result) const {
  if (!result["term"].is_string()) return false;
  LeaseGrant grant{result["term"].as_string()};
  if (const Value& length = result["length_ms"]; length.kind() == Value::Kind::integer)
    grant.length = std::clamp(std::chrono::milliseconds(length.as_int()), {}, grant.length);
  responded(grant, plain_text(result["refusal"]).substr(0, LeaseMessage::max_text));
  return true;
}

void LeaseLink::send(const LeaseMessage& message, LeaseTime deadline, Responded responded) {
  const bool is_held = message.request.kind == LeaseRequest::Kind::renew;
  waiting_[message.service] = {message.to_value(), is_held ? deadline : LeaseTime::max(),
                               std::move(responded)};
  node_.loop.cancel(timer_);
  timer_ = node_.loop.post_at(node_.clock.now(), [this] { flush(); });
}

std::vector<std::string> LeaseLink::coordinators() const {
  if (node_.leadership.is_leader()) return {node_.facts.node_id};
  return paths_to_writer(node_.peers, node_.leadership);
}

void LeaseLink::flush() {
  if (waiting_.empty() || router_.is_in_flight()) return;
  LeaseTime deadline = LeaseTime::max();
  for (const auto& [service, each] : waiting_) deadline = std::min(deadline, each.deadline);
  const auto attempt = router_.begin(coordinators(), deadline, ProcessFence::now());
  if (!attempt) return waiting_.clear();  // the holders repeat their requests
  while (!waiting_.empty() && in_flight_.size() < max_lease_batch)
    in_flight_.insert(waiting_.extract(waiting_.begin()));
  PeerMessage to{.node = attempt->to,
                 .timeout = std::chrono::ceil<std::chrono::milliseconds>(attempt->timeout)};
  Array messages;
  for (const auto& [service, each] : in_flight_) messages.push_back(each.message);
  to.body = Value{{"requests", std::move(messages)}};
  auto done = [this](const Result<Value>& response) {
    bool has_responded = false;
    std::size_t index = 0;
    if (response)
      for (const auto& [service, each] : in_flight_)
        has_responded |= each.deliver((*response)["results"][index++]);
    end_attempt(has_responded);
  };
  if (to.node == node_.facts.node_id) return server_.decide(to.node, to.body, done);
  node_.peers.request(lease_batch_route, std::move(to), done);
}

void LeaseLink::end_attempt(bool has_writer_responded) {
  if (router_.end(has_writer_responded)) waiting_.merge(in_flight_);
  in_flight_.clear();
  flush();
}

}  // namespace p2p
