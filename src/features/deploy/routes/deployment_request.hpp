// The bodies of the routes /deployments.
#pragma once

#include <chrono>
#include <optional>

#include "bridge/node_selector.hpp"
#include "deploy/plans/program_facts.hpp"
#include "model/batch.hpp"
#include "model/risk.hpp"

namespace p2p {

/// A number, or "all".
struct WantedCopies {
  std::size_t count = 0;  ///< as Copies::count
};

template <>
struct MemberCodec<WantedCopies> {
  static Result<WantedCopies> read(const Value& given);
  static Value write(const WantedCopies& copies) {
    return copies.count > 0 ? Value(copies.count) : Value("all");
  }
  static constexpr const char* schema = R"({"type": ["integer", "string"]})";
};

/// Of git, with SHA-1 or SHA-256.
[[nodiscard]] bool is_commit_hash(std::string_view text);

struct DeploymentRequest {
  std::string service{}, package{};
  NodeSelector select{};
  Batch batch{.number = 25, .percent = true}, max_failures{};
  std::chrono::milliseconds healthy_for{10'000};
  bool may_roll_back = true, replace = false, is_canary = false, is_dry_run = false;
  bool keeps_selection = false;
  std::vector<std::string> settings{};
  std::optional<WantedCopies> copies{};
  std::optional<std::chrono::milliseconds> replace_after{}, replace_unhealthy{}, failover{};
  std::optional<ProgramFacts> program{};
  std::string service_toml{};
  std::string file{};  ///< the file that was packed as service.toml
  bool is_whole = false, is_stateful = false;
  std::vector<std::string> where{};  ///< the conditions from which `select.among` was made
  std::string commit{};
  bool is_commit_dirty = false;
  Acceptance accept{};

  [[nodiscard]] Result<void> validate() const;
  [[nodiscard]] std::string audit_object() const { return service + '@' + package; }
  static const DocumentType document;
};

struct DeploymentRollback {
  bool is_dry_run = false;
  std::optional<Batch> batch{}, max_failures{};
  std::string to{};  ///< a package, or its beginning
  static const DocumentType document;
};

}  // namespace p2p
