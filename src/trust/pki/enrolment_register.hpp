// EnrolmentRegister: the join and claim tokens that a coordinator has issued. Of each secret it holds only
// the SHA-256.
//
//   auto token = enrolments.issue(Purpose::join, 1, std::chrono::hours(1), ca.key_hash(), random, now);
//   // print token->text(); later a machine sends id and secret:
//   if (auto used = enrolments.use(Purpose::join, id, secret, now); !used) ...
//
// After `issue`, `use` and `remove`, write `serialise()` to the file before acting on the result. Otherwise a
// crash would give a use back.
//
// Threads: one at a time.
//
// Limits: 1000 tokens. A token that expired more than a day ago is dropped; until then its user learns why it
// is refused.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "base/secrets/random.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"
#include "pki/enrolment_token.hpp"

namespace p2p {

/// What a join token permits besides joining.
struct JoinTerms {
  bool is_ephemeral = false;  ///< its machines leave the inventory by themselves
  std::string replaces{};  ///< it is only for this name, which another machine may have; empty: any free name
  std::map<std::string, std::string, std::less<>> labels{};  ///< that its machines get
  bool is_for_coordinator = false;                           ///< its machine gets the key of the CA
  bool is_dial_out = false;                                  ///< it may be used through a hub
  bool forbids_calls = false;                                ///< its machines may call no other node
};

struct EnrolmentEntry {
  std::string id;
  EnrolmentToken::Purpose purpose = EnrolmentToken::Purpose::join;
  int uses_left = 0;
  WallTime expires;         ///< in whole seconds
  std::string secret_hash;  ///< hexadecimal; nothing to show
  std::string user{};       ///< who logs in with a claim token; empty: the first administrator
  std::string last_use{};   ///< what `use` was given
  JoinTerms terms{};
  Value issuer{};  ///< the credential with which it was requested; null: none
};

class EnrolmentRegister {
 public:
  using Purpose = EnrolmentToken::Purpose;
  static constexpr std::size_t max_tokens = 1000;  ///< about 200 bytes each, written at every change
  static constexpr int max_uses = 10'000;          ///< machines that one leaked token could add
  static constexpr std::chrono::days max_lifetime{366};

  /// From what `serialise` wrote; invalid_params when it is damaged.
  [[nodiscard]] static Result<EnrolmentRegister> parse(std::string_view json);
  [[nodiscard]] std::string serialise() const;

  /// invalid_params when `uses` or `lifetime` is out of range, conflict when there are too many valid tokens.
  [[nodiscard]] Result<EnrolmentToken> issue(Purpose purpose, int uses, std::chrono::seconds lifetime,
                                             std::string ca_key_hash, Random& random, WallTime now,
                                             std::string user = {}, JoinTerms terms = {}, Value issuer = {});

  /// Counts one use and returns the token's `user`, or says why not: unauthenticated. A wrong secret looks like an
  /// unknown id, also in the time it takes. `for_what` identifies the use: the same again is not counted, since the
  /// response may have been lost.
  [[nodiscard]] Result<std::string> use(Purpose purpose, std::string_view id, const Secret& secret,
                                        WallTime now, std::string_view for_what = {});

  /// Null when there is no such token.
  [[nodiscard]] const EnrolmentEntry* find(std::string_view id) const;
  /// False when there is no such token.
  bool remove(std::string_view id);
  /// Lowers the uses that a token has left. With `forgets_last_use`, that use cannot be repeated either.
  void limit_uses(std::string_view id, int most, bool forgets_last_use);

  /// In the order of their issue; with those that are used up or have expired.
  [[nodiscard]] const std::vector<EnrolmentEntry>& list() const noexcept { return tokens_; }

 private:
  void make_room(WallTime now);
  void drop_old(WallTime now);

  std::vector<EnrolmentEntry> tokens_;
};

}  // namespace p2p
