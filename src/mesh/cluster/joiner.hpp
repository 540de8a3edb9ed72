// Joiner: when to contact which seed in order to join the cluster. Each round tries all seeds; one response
// is enough to join. Until then it retries for ever. Once joined, it continues with seeds that are not living
// members, so that the parts of a cluster find each other again after a coordinator was restarted, replaced
// or cut off.
//
//   due_seeds()              the seeds to contact now; the driver resolves names and connects
//   on_joined(), on_failed() the results
//   status()                 for /readyz and the log while the node has not joined
//
// No clock and no sockets. Threads: one, the driver's.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "base/endpoint.hpp"
#include "gossip/action.hpp"
#include "gossip/membership.hpp"
#include "gossip/prng.hpp"

namespace p2p {

class Joiner {
 public:
  /// `saved_members`: members known before the last stop. They are tried two seconds after the seeds, once
  /// per round, until the node has joined.
  Joiner(std::vector<std::string> seeds, std::vector<std::string> saved_members, std::uint64_t random_seed,
         gossip::TimePoint now);

  /// "host:port" of the seeds to contact now. `is_living(seed)`: whether the seed is a living member.
  template <class Living>
  [[nodiscard]] std::vector<std::string> due_seeds(gossip::TimePoint now, Living&& is_living) {
    std::vector<std::string> all;
    if (now >= next_round_) {
      for (Seed& seed : seeds_)
        if (!is_living(seed.address)) all.push_back(seed.address);
      begin_round(now);
    }
    if (now >= next_saved_members_) {
      if (!joined_) all.insert(all.end(), saved_members_.begin(), saved_members_.end());
      next_saved_members_ = gossip::never;
    }
    return all;
  }
  [[nodiscard]] gossip::TimePoint next_deadline() const noexcept {
    return std::min(next_round_, next_saved_members_);
  }

  void on_joined(const std::string& at);
  void on_failed(const std::string& at, std::string why);

  [[nodiscard]] bool joined() const noexcept { return joined_; }
  [[nodiscard]] bool has_no_seeds() const noexcept { return seeds_.empty(); }
  /// Whether the saved members are to be contacted.
  [[nodiscard]] bool will_try_saved_members() const noexcept { return next_saved_members_ != gossip::never; }
  [[nodiscard]] std::uint32_t rounds() const noexcept { return rounds_; }
  /// "127.0.0.1:8001: connection refused (attempt 7), ..." for the seeds that have not responded.
  [[nodiscard]] std::string status() const;
  /// Whether to log the status: after the first failed round, then every 15 s until the node has joined.
  [[nodiscard]] bool is_log_due(gossip::TimePoint now);

 private:
  struct Seed {
    std::string address;
    std::string error = "not tried yet";
    std::uint32_t attempts = 0;
    bool has_responded = false;
  };

  void begin_round(gossip::TimePoint now);
  [[nodiscard]] Seed* find(const std::string& at);

  std::vector<Seed> seeds_;
  std::vector<std::string> saved_members_;
  gossip::Prng random_;
  gossip::TimePoint next_round_, next_saved_members_, next_log_;
  std::uint32_t rounds_ = 0;
  bool joined_ = false;
};

}  // namespace p2p
