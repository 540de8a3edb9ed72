// ProgramReport: what a node says about its programs. It is the member `programs` of its catalogue, and is also sent directly
// to the nodes that write the files for proxies.
#pragma once

#include "model/documents/document.hpp"

namespace p2p {

struct ReportedCopy {
  std::string folder{};
  std::uint16_t port = 0;
  bool is_healthy = true, outlives_node = false, is_drained = false;
  /// Both count only in local mode, for a program that is not deployed.
  std::uint16_t relay = 0;
  bool is_http = false;

  bool operator==(const ReportedCopy&) const = default;
  static const DocumentType document;
};

struct ProgramReport {
  std::string instance{};      ///< the node's tag `inst`
  std::uint64_t sequence = 0;  ///< orders the reports of one instance
  bool is_starting = false;    ///< it may still adopt programs
  bool writes_files = false;
  std::vector<ReportedCopy> copies{};  ///< sorted by folder

  bool operator==(const ProgramReport&) const = default;
  static const DocumentType document;
};

/// By node id.
using ProgramReports = std::map<std::string, ProgramReport, std::less<>>;

}  // namespace p2p
