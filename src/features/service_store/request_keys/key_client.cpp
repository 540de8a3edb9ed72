#include "service_store/request_keys/key_client.hpp"

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "gossip/aes_gcm.hpp"
#include "model/previous_release.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t key_endings_at_once = 128;
constexpr std::chrono::milliseconds key_flush_poll{20};

gossip::AesGcm response_cipher(const Digest& secret) {
  return gossip::AesGcm(Secret(std::string(as_text(Hmac(as_text(secret))("response")))));
}

/// One line of JSON, and then the body.
std::string seal_response(const HttpResponse& response, const Digest& secret, Random& random) {
  std::string plain = json::dump(Value::array({response.status, response.content_type, response.headers}));
  plain.append(1, '\n').append(response.body);
  std::string sealed;
  response_cipher(secret).seal(plain, {}, random, sealed);
  return base64url(sealed);
}

std::optional<KeptResponse> open_response(std::string_view sealed, const Digest& secret) {
  const std::string plain =
      response_cipher(secret).open(from_base64url(sealed).value_or(""), {}).value_or("");
  const std::size_t end = plain.find('\n');
  if (end == std::string::npos) return std::nullopt;
  const Value head = json::parse(std::string_view(plain).substr(0, end)).value_or(Value());
  if (head[0].kind() != Value::Kind::integer) return std::nullopt;
  return KeptResponse{static_cast<int>(head[0].as_int()), plain_text(head[1]),
                      plain_text(head[2]).append(replayed_header), plain.substr(end + 1)};
}

Error unclaimed_key(const Error& cause) {
  if (cause.detail()["reason"] == Value("too_many_keys")) return cause;
  if (cause.code() == Errc::unauthenticated) return Error(cause).with("token_given", true);
  return {cause.code() == Errc::overloaded ? Errc::overloaded : Errc::unavailable,
          "Idempotency-Key: the request was refused because the writer has not recorded its key (" +
              cause.message() + "); repeat it with the same key",
          Value{{"reason", "key_not_recorded"}, {"sent", false}, {"retry_after", 1}}};
}

}  // namespace

// ---------------------------------------------------------------- claims

/// A writer that this node does not know counts as a current one, which refuses the request rather than risk running it twice.
bool KeyClient::has_earlier_writer() const {
  const ClusterViewPtr view = node_.peers.members();
  const auto is_earlier = [](const ClusterMember& member) {
    return member.is_node() && is_previous_release(member.level());
  };
  const std::vector<std::string>& coordinators = node_.leadership.coordinators();
  if (node_.leadership.check_may_write()) return false;
  if (!coordinators.empty()) {
    const ClusterMember* const writer = view->find(coordinators.front());
    return writer != nullptr && is_earlier(*writer);
  }
  const ClusterMember* const only = node_.leadership.coordinator_in(*view);
  if (only != nullptr) return is_earlier(*only);
  return std::ranges::any_of(view->members(), [&](const ClusterMember& member) {
    return member.role() == "coordinator" && is_earlier(member);
  });
}

void KeyClient::claim(const Wanted& wanted, Decided done) {
  if (has_earlier_writer()) return done(Verdict());
  const std::string& self = node_.facts.node_id;
  const bool is_worker = !node_.leadership.signer().may_sign();
  const bool is_workers_own = is_worker && wanted.is_own_token;
  const std::string name = wanted.caller.subject + '\n' + std::string(wanted.key);
  Held held{.id = (is_workers_own ? key_share_of_worker(self) : key_share_of_user(wanted.caller.subject)) +
                  key_hash(sha256(name)),
            .attempt = fmt::format("{:016x}", node_.random.next()),
            .secret = Sha256().add(as_text(wanted.request)).add(name).finish(),
            .renew_at = node_.clock.now() + key_renewal_interval};
  KeyOrder order = held.order(KeyOrder::Kind::claim);
  const ClusterViewPtr view = node_.peers.members();
  if (const ClusterMember* const own = view->find(self)) order.instance = own->tag("inst");
  order.request = key_hash(Hmac(as_text(held.secret))("request"));
  order.rights = key_hash(rights_digest(wanted.caller));
  if (is_worker && !is_workers_own) order.token = wanted.token;
  send(order, [this, held = std::move(held), done = std::move(done)](const Result<Value>& result) mutable {
    done(read_verdict(std::move(held), result));
  });
}

Result<KeyClaims::Verdict> KeyClient::read_verdict(Held held, const Result<Value>& result) {
  if (!result) {
    // Only a writer of 1.5.0 responds so. It has taken over since this node last heard of the writer.
    if (result.error().code() == Errc::invalid_request) return Verdict();
    // The claim may have been recorded, and only its result lost.
    if (may_resend_to_store(result.error()))
      repeat_later({held.order(KeyOrder::Kind::release), node_.clock.now() + Idempotency::kept_for});
    return fail(unclaimed_key(result.error()));
  }
  if (const Value& refusal = (*result)["refusal"]; !refusal.is_null())
    return fail(key_refusal_error(key_refusal_of(refusal).value_or(KeyRefusal::outcome_unknown)));
  if (const Value& sealed = (*result)["response"]; sealed.is_string()) {
    std::optional<KeptResponse> response = open_response(sealed.as_string(), held.secret);
    if (!response) return fail(key_refusal_error(KeyRefusal::no_room));
    return Verdict{.replay = std::move(response)};
  }
  held_.emplace(++last_claim_, std::move(held));
  return Verdict{.claim = last_claim_};
}

void KeyClient::send(const KeyOrder& order, NodeDone done) {
  // What follows a result must not run in the middle of a round.
  NodeDone later = [this, done = std::move(done)](Result<Value> result) mutable {
    node_.loop.post(
        [to = std::move(done), outcome = std::move(result)]() mutable { to(std::move(outcome)); });
  };
  link_.submit({{.verb = StoreRequest::Verb::key_order,
                 .store = std::string(key_store),
                 .value = order.text(),
                 .node = node_.facts.node_id},
                std::move(later),
                node_.clock.now() + StoreLink::time_to_find_writer});
}

void KeyClient::tick() {
  const Instant now = node_.clock.now();
  for (auto& [number, held] : held_) {
    if (now < held.renew_at) continue;
    held.renew_at = now + key_renewal_interval;
    send(held.order(KeyOrder::Kind::renew), [](const Result<Value>&) {});  // the lease outlasts one failure
  }
  repeat_endings();
}

// ---------------------------------------------------------------- their ends

void KeyClient::finish(std::uint64_t claim, const HttpResponse* response, Job done) {
  const Held held = std::move(held_.extract(claim).mapped());
  KeyOrder order = held.order(KeyOrder::Kind::finish);
  if (response == nullptr)
    order.missing = KeyRefusal::streamed;
  else if (response->body.size() > Idempotency::max_response_bytes)
    order.missing = KeyRefusal::too_large;
  else
    order.response = seal_response(*response, held.secret, node_.random);
  end_claim(std::move(order), std::move(done));
}

void KeyClient::release(std::uint64_t claim, Job done) {
  end_claim(held_.extract(claim).mapped().order(KeyOrder::Kind::release), std::move(done));
}

void KeyClient::end_claim(KeyOrder order, Job done) {
  const Instant now = node_.clock.now();
  const auto waiting = std::make_shared<Job>(std::move(done));
  const Executor::TimerId timer =
      node_.loop.post_at(now + time_to_record, [waiting] { std::exchange(*waiting, {})(); });
  send_ending({std::move(order), now + Idempotency::kept_for}, [this, waiting, timer] {
    if (!*waiting) return;
    node_.loop.cancel(timer);
    std::exchange(*waiting, {})();
  });
}

void KeyClient::send_ending(Ending ending, Job done) {
  ++endings_;
  const auto kept = std::make_shared<Ending>(std::move(ending));
  send(kept->order, [this, kept, done = std::move(done)](const Result<Value>& result) mutable {
    --endings_;
    if (!result && node_.clock.now() < kept->given_up_at) repeat_later(std::move(*kept));
    done();
  });
}

/// A claim whose end is never recorded stays used, with an unknown outcome.
void KeyClient::repeat_later(Ending ending) {
  if (unrecorded_.size() >= Idempotency::max_keys) return;
  if (unrecorded_bytes_ + ending.order.response.size() > Idempotency::max_bytes)
    std::string().swap(ending.order.response);
  unrecorded_bytes_ += ending.order.response.size();
  unrecorded_.push_back(std::move(ending));
}

/// A few at a time, which leaves room in the link's queue for new claims.
void KeyClient::repeat_endings() {
  if (repeats_ > 0) return;
  std::size_t bytes = 0;
  while (!unrecorded_.empty() && repeats_ < key_endings_at_once && bytes < max_sealed_response) {
    Ending ending = std::move(unrecorded_.front());
    unrecorded_.pop_front();
    bytes += ending.order.response.size();
    ++repeats_;
    send_ending(std::move(ending), [this] { --repeats_; });
  }
  unrecorded_bytes_ -= bytes;
}

void KeyClient::flush_until(Instant deadline, Job done) {
  repeat_endings();
  if (endings_ == 0 || node_.clock.now() >= deadline) return done();
  node_.loop.post_at(node_.clock.now() + key_flush_poll, [this, deadline, done = std::move(done)]() mutable {
    flush_until(deadline, std::move(done));
  });
}

}  // namespace p2p
