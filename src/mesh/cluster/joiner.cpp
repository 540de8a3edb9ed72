#include "cluster/joiner.hpp"

#include <algorithm>
#include <utility>

#include "base/time/backoff.hpp"

namespace p2p {
namespace {

using gossip::seconds_us;
using gossip::TimePoint;

constexpr TimePoint max_round_pause = 15 * seconds_us;
constexpr TimePoint saved_members_delay = 2 * seconds_us;
constexpr Backoff<TimePoint> round_pauses{seconds_us, max_round_pause};

}  // namespace

Joiner::Joiner(std::vector<std::string> seeds, std::vector<std::string> saved_members,
               std::uint64_t random_seed, TimePoint now)
    : saved_members_(std::move(saved_members)), random_(random_seed), next_log_(now) {
  for (std::string& at : seeds) seeds_.push_back({std::move(at)});
  next_round_ = seeds_.empty() ? gossip::never : now;
  next_saved_members_ =
      saved_members_.empty() ? gossip::never : now + (seeds_.empty() ? 0 : saved_members_delay);
}

/// The pause is shortened by up to 20% at random, so that nodes started together spread their attempts.
void Joiner::begin_round(TimePoint now) {
  ++rounds_;
  const TimePoint pause = joined_ ? max_round_pause : round_pauses.pause(rounds_ - 1);
  next_round_ = now + pause - static_cast<TimePoint>(random_.fraction() * 0.2 * static_cast<double>(pause));
  if (!joined_ && !saved_members_.empty() && next_saved_members_ == gossip::never)
    next_saved_members_ = now + saved_members_delay;
}

Joiner::Seed* Joiner::find(const std::string& at) {
  const auto found = std::ranges::find(seeds_, at, &Seed::address);
  return found == seeds_.end() ? nullptr : &*found;
}

void Joiner::on_joined(const std::string& at) {
  joined_ = true;
  if (Seed* seed = find(at)) {
    seed->has_responded = true;
    seed->attempts = 0;
  }
}

void Joiner::on_failed(const std::string& at, std::string why) {
  if (Seed* seed = find(at)) {
    seed->has_responded = false;
    seed->error = std::move(why);
    ++seed->attempts;
  }
}

std::string Joiner::status() const {
  std::string text;
  for (const Seed& seed : seeds_) {
    if (seed.has_responded) continue;
    if (!text.empty()) text += ", ";
    text += seed.address + ": " + seed.error;
    if (seed.attempts > 0) text += " (attempt " + std::to_string(seed.attempts) + ')';
  }
  return text;
}

bool Joiner::is_log_due(TimePoint now) {
  if (joined_ || now < next_log_) return false;
  const bool tried = std::ranges::any_of(seeds_, [](const Seed& seed) { return seed.attempts > 0; });
  if (tried) next_log_ = now + max_round_pause;
  return tried;
}

}  // namespace p2p
