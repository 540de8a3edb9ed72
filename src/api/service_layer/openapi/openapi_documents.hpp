// OpenApiDocuments: keeps the documents of GET /openapi.json until what they describe changes, since one may have
// megabytes.
//
// Threads: the main loop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "bridge/catalogue_view.hpp"

namespace p2p {

class OpenApiDocuments {
 public:
  struct Document {
    std::string text, etag;
  };
  /// What the documents are made of: the registry of this node in this version, and what the nodes offer. Views that
  /// differ only in other things, such as addresses, are equal.
  struct Source {
    std::uint64_t version = 0;
    CatalogueViewPtr view = std::make_shared<const CatalogueView>();
    friend bool operator==(const Source& a, const Source& b) noexcept;
  };

  /// The document with this name, built unless there is one of the same source. Valid until the next call.
  [[nodiscard]] const Document& get(const Source& source, std::string_view name,
                                    const std::function<std::string()>& build);

 private:
  static constexpr std::size_t max_kept = 16;  // each at most OpenApiRequest::max_bytes

  Source source_;
  std::map<std::string, Document, std::less<>> kept_;  // by name
};

}  // namespace p2p
