// The requests and responses with which the CA is replaced.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "fleet/replicated_table.hpp"
#include "model/documents/document.hpp"

namespace p2p {

/// A machine or credential that still depends on the old CA.
struct Unmoved {
  enum class Kind : std::uint8_t { coordinator, machine, login, api_key };
  Kind kind = Kind::machine;
  std::string name{}, key{};
  std::optional<bool> is_running{};

  /// "machine/web-7", "login/eve/KEY"
  [[nodiscard]] std::string id() const;
  static const DocumentType document;
};

struct CaStatus {
  bool is_rotating = false;
  std::string certificates{};
  std::vector<Unmoved> unmoved{};
  std::optional<std::vector<Unmoved>> cut_off{};
  bool has_changed_table = false;
  Confirmations confirmations{};
  static const DocumentType document;
};

struct CaFinishRequest {
  std::vector<std::string> cut_off{};
  static const DocumentType document;
};

struct CaMoveRequest {
  std::string public_key{}, ca_key_hash{};
  static const DocumentType document;
};

struct CaMoveResponse {
  bool is_rotating = false;
  static const DocumentType document;
};

}  // namespace p2p
