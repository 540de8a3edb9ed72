// ProgramFacts: what the signed deployment says about one version of a program, for the nodes that lack its package.
//
// Pure. Threads: any.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "fleet/table_document.hpp"

namespace p2p {

struct ProgramFacts {
  bool has_port = false, is_http = false;
  bool stops_first = false;  ///< two versions cannot run side by side
  std::int64_t relay = 0, fixed_port = 0;
  std::chrono::milliseconds linger{}, longest_change{};  ///< see longest_program_change
  std::string release{};                                 ///< its release command, for display; empty: none
  std::chrono::milliseconds release_timeout{};
  bool is_unreleased = false;  ///< a release command was planned for this version, and none has succeeded
  UnknownMembers unknown{};
  static const DocumentType document;

  /// None without [program], or if the text is invalid, which the nodes report when they load it.
  [[nodiscard]] static std::optional<ProgramFacts> of(std::string_view service_toml);
};

}  // namespace p2p
