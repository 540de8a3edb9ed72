#include "pki/certificate_identity.hpp"

#include <cstddef>

namespace p2p {
namespace {

constexpr std::string_view scheme = "p2p://";
constexpr std::size_t cluster_id_length = 32, max_node_id_length = 63;

bool is_cluster_id(std::string_view text) {
  return text.size() == cluster_id_length && text.find_first_not_of("0123456789abcdef") == text.npos;
}

/// The characters only: which words are reserved is decided where a node gets its id.
bool has_form_of_node_id(std::string_view text) {
  constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789._-";
  return !text.empty() && text.size() <= max_node_id_length && text.find_first_not_of(allowed) == text.npos &&
         !std::string_view("._-").contains(text.front());
}

/// Returns what stands before the next '/', and removes both.
std::string_view take_segment(std::string_view& path) {
  const std::string_view segment = path.substr(0, path.find('/'));
  path.remove_prefix(segment.size() == path.size() ? segment.size() : segment.size() + 1);
  return segment;
}

}  // namespace

std::string CertificateIdentity::uri() const {
  return std::string(scheme).append(cluster_id).append("/").append(role).append("/").append(node_id);
}

Result<CertificateIdentity> CertificateIdentity::parse(std::string_view uri) {
  if (uri.starts_with(scheme)) {
    std::string_view rest = uri.substr(scheme.size());
    const std::string_view cluster_id = take_segment(rest), role = take_segment(rest);
    if (is_cluster_id(cluster_id) && (role == "coordinator" || role == "worker") && has_form_of_node_id(rest))
      return CertificateIdentity{std::string(cluster_id), std::string(role), std::string(rest)};
  }
  return fail(Errc::invalid_params,
              "certificate: does not identify a node as p2p://<cluster id>/<role>/<node id>; use one that "
              "the cluster's coordinator has issued (a node keeps it as tls/node-<node id>.pem in its state "
              "directory)");
}

}  // namespace p2p
