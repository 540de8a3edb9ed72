// The responses of the routes /stores.
#pragma once

#include <chrono>
#include <optional>

#include "model/documents/document.hpp"

namespace p2p {

struct StoreSummary {
  std::string service{};
  std::optional<std::size_t> keys{};  ///< none: it is damaged
  std::size_t bytes = 0;
  bool is_converted = false;

  [[nodiscard]] std::size_t max_bytes() const;
  [[nodiscard]] std::optional<std::size_t> used_percent() const;
  [[nodiscard]] const char* status() const { return keys ? "ok" : "damaged"; }
  static const DocumentType document;
};

struct StoreList {
  std::vector<StoreSummary> stores{};
  static const DocumentType document;
};

struct StoreLag {
  bool is_tracked = false;
  std::optional<std::chrono::milliseconds> lag{};
  static const DocumentType document;
};

struct StoreKeyRow {
  std::string key{}, version{};
  std::size_t bytes = 0;
  std::optional<Value> value{};
  static const DocumentType document;
};

struct StoreKeyList {
  std::string service{};
  std::vector<StoreKeyRow> entries{};
  std::optional<std::string> next{};
  static const DocumentType document;
};

struct StoreRemoval {
  std::string service{};
  std::int64_t removed = 0;
  static const DocumentType document;
};

}  // namespace p2p
