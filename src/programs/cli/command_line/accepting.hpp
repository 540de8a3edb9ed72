// The option --accept, and the question that takes its place on a terminal. The node decides what is a risk (model/risk.hpp).
//
//   RiskConsent consent(args, cli, session.client());
//   const Result<Value> plan = consent.send([&](const Acceptance& accepted) { return post(body_with(accepted), dry_run); });
//
// Lifetime: keep one object for the whole command, so that the user is asked once for each risk.
#pragma once

#include <functional>

#include "cli/connection/node_session.hpp"
#include "model/risk.hpp"

namespace p2p {

inline constexpr Option accept_option{
    .names = "--accept",
    .value = "RISK",
    .purpose = "accept a risk that the node names, such as outage:db; --yes accepts none",
    .list = true};

/// It names the default.
inline constexpr Option keep_available_spelling{.names = "--keep-available", .is_hidden = true};

/// It means --accept cluster.
inline constexpr Option allow_outage_spelling{.names = "--allow-outage", .is_hidden = true};

/// Whether --keep-available was given. A node of release 1.5.0 refuses an outage only if the request says so.
[[nodiscard]] bool keeps_available(const Invocation& args);

/// What --accept says.
[[nodiscard]] Result<Acceptance> acceptance_of(const Invocation& args);

class RiskConsent {
 public:
  using Send = std::function<Result<Value>(const Acceptance&)>;

  RiskConsent(const Invocation& args, CliContext& cli, P2PClient& client)
      : args_(args), cli_(cli), client_(client) {}

  /// If the node refuses risks, it asks the user and sends the request again. Without a terminal, and with --yes or
  /// --dry-run, it returns the refusal.
  [[nodiscard]] Result<Value> send(const Send& request);
  /// Whether the user has answered such a question, which also confirms the change.
  [[nodiscard]] bool has_agreed() const noexcept { return !answered_.empty(); }

 private:
  const Invocation& args_;
  CliContext& cli_;
  P2PClient& client_;
  Acceptance answered_;
};

}  // namespace p2p
