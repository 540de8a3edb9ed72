// Risks: the harm that a plan would do. The node refuses the plan unless the request accepts each risk by name
// (docs/adr/0098-harm-is-refused.md).
//
//   const Risks risks{{Risk::Kind::outage, "db", "db has its only copy on db-1, and would be down during the reboot"}};
//   if (auto allowed = request.accept.check(risks); !allowed) return fail(allowed.error());
//
// Pure. Threads: any.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/documents/document.hpp"

namespace p2p {

struct Risk {
  enum class Kind : std::uint8_t { outage, cluster, data, removal };

  Kind kind = Kind::outage;
  std::string subject{};  ///< a service, machine or variable; empty: the whole cluster
  std::string text{};     ///< what would happen, as a clause without a final stop

  /// What accepts this risk and no other: "outage:db".
  [[nodiscard]] std::string name() const;
  bool operator==(const Risk&) const = default;
};
using Risks = std::vector<Risk>;

/// The risks that a request, a runbook or an entry of cluster.toml accepts. "outage" covers every subject, "outage:db" one.
class Acceptance {
 public:
  static constexpr std::size_t max_names = 256, max_subject_size = 255;

  /// Each word may be a list with commas. invalid_params for an unknown risk and for an empty subject.
  [[nodiscard]] static Result<Acceptance> parse(std::span<const std::string> words);
  /// A string as for `parse`, or an array of them. Null accepts nothing.
  [[nodiscard]] static Result<Acceptance> read(const Value& given);

  void add(Risk::Kind kind, std::string_view subject = {});
  void add(const Acceptance& more);

  [[nodiscard]] bool empty() const noexcept { return names_.empty(); }
  /// Without a subject: whether that kind is accepted for all subjects.
  [[nodiscard]] bool covers(Risk::Kind kind, std::string_view subject = {}) const;
  /// A conflict whose detail lists the risks that are not accepted; `refused_risks` reads them.
  [[nodiscard]] Result<void> check(const Risks& risks) const;

  [[nodiscard]] Value to_value() const;
  /// With commas, as in the query parameter `accept`.
  [[nodiscard]] std::string text() const;
  bool operator==(const Acceptance&) const = default;

 private:
  std::set<std::string> names_;
};

/// Empty for any other error.
[[nodiscard]] Risks refused_risks(const Error& error);

template <>
struct MemberCodec<Risk> {
  static Result<Risk> read(const Value& given);
  static Value write(const Risk& risk);
  static constexpr const char* schema = "Risk";
};

template <>
struct MemberCodec<Acceptance> {
  static Result<Acceptance> read(const Value& given) { return Acceptance::read(given); }
  static Value write(const Acceptance& accepted) { return accepted.to_value(); }
  static constexpr const char* schema = "Acceptance";
};

}  // namespace p2p
