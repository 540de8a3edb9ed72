// KeyClient: this node's side of the Idempotency-Keys of a cluster. It sends orders to the writer's KeyRegister, renews the claims of
// running requests, and repeats the end of a claim until a writer has recorded it.
//
// The writer gets only hashes of a key and its request. The response is encrypted with a secret that is derived from both, so it can
// be read only with the request that has produced it.
//
// Threads: the main loop.
#pragma once

#include <deque>

#include "service_store/request_keys/key_rules.hpp"
#include "service_store/store_link.hpp"

namespace p2p {

class KeyClient final : public KeyClaims {
 public:
  /// How long a response, or a node that stops, waits for the writer to record the end of a claim.
  static constexpr std::chrono::seconds time_to_record{3};

  KeyClient(ClusterContext& node, StoreLink& link) : node_(node), link_(link) {}

  void claim(const Wanted& wanted, Decided done) override;
  void finish(std::uint64_t claim, const HttpResponse* response, Job done) override;
  void release(std::uint64_t claim, Job done) override;

  void tick();
  /// As Feature::finish.
  void flush(Job done) { flush_until(node_.clock.now() + time_to_record, std::move(done)); }

 private:
  struct Held {
    std::string id, attempt;
    Digest secret;
    Instant renew_at;

    [[nodiscard]] KeyOrder order(KeyOrder::Kind kind) const {
      return {.kind = kind, .id = id, .attempt = attempt};
    }
  };
  struct Ending {
    KeyOrder order;
    Instant given_up_at;
  };

  [[nodiscard]] bool has_earlier_writer() const;
  [[nodiscard]] Result<Verdict> read_verdict(Held held, const Result<Value>& result);
  void send(const KeyOrder& order, NodeDone done);
  void end_claim(KeyOrder order, Job done);
  void send_ending(Ending ending, Job done);
  void repeat_later(Ending ending);
  void repeat_endings();
  void flush_until(Instant deadline, Job done);

  ClusterContext& node_;
  StoreLink& link_;
  std::map<std::uint64_t, Held> held_;
  std::uint64_t last_claim_ = 0;
  std::deque<Ending> unrecorded_;
  std::size_t unrecorded_bytes_ = 0;
  std::size_t endings_ = 0, repeats_ = 0;  // under way; the second are among the first
};

}  // namespace p2p
