#include "cli/commands/setup/join_token.hpp"

#include <fmt/format.h>

#include "cli/connection/hints.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

/// A coordinator of an earlier release ignores these options and issues an ordinary token.
Result<void> check_terms(P2PClient& client, const Value& request, const Value& issued) {
  for (const auto& [option, member] : {std::pair{"ephemeral", "ephemeral"},
                                       {"replace", "replace"},
                                       {"coordinator", "coordinator"},
                                       {"dial-out", "dial_out"},
                                       {"no-calls", "no_calls"},
                                       {"label", "labels"}}) {
    if (request[member] == issued[member]) continue;
    (void)client.remove("/admin/join-tokens/" + cell_text(issued["id"]));  // nobody has seen its secret
    return fail(
        Errc::unavailable,
        fmt::format("--{}: the coordinator does not support this option; upgrade the coordinator first",
                    option));
  }
  return {};
}

}  // namespace

Result<Labels> labels_of_token(const Invocation& args) {
  Labels labels;
  for (const std::string& pair : args.all("label")) {
    const std::string key = pair.substr(0, pair.find('='));
    const std::string value = pair.substr(std::min(pair.size(), key.size() + 1));
    if (auto valid = check_label(key, value); !valid) return fail(std::move(valid.error()));
    if (!labels.emplace(key, value).second)
      return fail(Errc::invalid_params, "label '" + key + "': it is given twice; a key has one value");
  }
  return labels;
}

Result<Value> create_join_token(P2PClient& client, const Value& request) {
  Result<Value> issued = client.post("/admin/join-tokens", request);
  if (!issued) return issued;
  if (auto understood = check_terms(client, request, *issued); !understood) return fail(understood.error());
  return issued;
}

/// With three or more coordinators, a machine joins through any of them.
std::string join_addresses(P2PClient& client) {
  const Value report = client.get("/cluster/coordinators").value_or(Value());
  if (report["quorum"].is_null()) return coordinator_address(client);
  std::string addresses;
  for (const Value& row : report["coordinators"].as_array())
    addresses += (addresses.empty() ? "" : ",") + cell_text(row["address"]);
  return addresses;
}

}  // namespace p2p
