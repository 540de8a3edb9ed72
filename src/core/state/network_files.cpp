#include "state/network_files.hpp"

#include <utility>
#include <vector>

#include "state/node_id.hpp"

namespace p2p {
namespace {

/// Nothing when there is no such file.
Result<std::optional<Secret>> read_pem(const StateDir& state, std::string_view name) {
  auto text = state.read(name);
  if (!text && text.error().code() == Errc::not_found) return std::optional<Secret>();
  if (!text) return fail(std::move(text.error()));
  if (!text->empty() && text->size() <= max_pem_bytes) return std::optional<Secret>(*std::move(text));
  return fail(Errc::unavailable, (state.path() / name).native() + ": is damaged (" +
                                     std::to_string(text->size()) +
                                     " bytes are not a certificate or key); restore it from a backup");
}

/// With a prefix, since `ca` is a valid node id.
Result<std::string> node_file(std::string_view node_id, std::string_view ending) {
  if (!is_node_id(node_id))
    return fail(Errc::invalid_params, "'" + std::string(node_id) + "' is not a valid node id");
  return "tls/node-" + std::string(node_id) + std::string(ending);
}

/// A key first, so that a certificate never stands without one.
Result<void> write_pair(const StateDir& state, std::string_view key_name, const Secret& key,
                        std::string_view certificate_name, std::string_view certificate) {
  std::vector<FileChange> files;
  for (const auto& [name, text] :
       {std::pair(key_name, key.reveal()), std::pair(certificate_name, certificate)}) {
    auto file = pem_file(name, text);
    if (!file) return fail(std::move(file.error()));
    files.push_back(*std::move(file));
  }
  return state.write_together(files);
}

}  // namespace

Result<FileChange> pem_file(std::string_view name, std::string_view text) {
  if (!text.empty() && text.size() <= max_pem_bytes)
    return FileChange{std::string(name), Secret(std::string(text))};
  return fail(Errc::invalid_params, std::string(name) + ": " + std::to_string(text.size()) +
                                        " bytes cannot be saved; a certificate or key must have 1 to " +
                                        std::to_string(max_pem_bytes));
}

Result<bool> in_network_mode(const StateDir& state) {
  const auto certificate = read_pem(state, ca_certificate_file);
  if (!certificate) return fail(certificate.error());
  return certificate->has_value();
}

Result<CaFiles> read_ca(const StateDir& state) {
  const auto certificate = read_pem(state, ca_certificate_file);
  if (!certificate) return fail(certificate.error());
  if (!*certificate)
    return fail(Errc::not_found, state.path().native() + ": does not belong to a cluster in network mode");
  auto key = read_pem(state, ca_key_file);
  if (!key) return fail(std::move(key.error()));
  return CaFiles{std::string((*certificate)->reveal()), *std::move(key)};
}

Result<void> write_ca(const StateDir& state, const CaFiles& ca) {
  if (ca.private_key)
    return write_pair(state, ca_key_file, *ca.private_key, ca_certificate_file, ca.certificate);
  const auto file = pem_file(ca_certificate_file, ca.certificate);
  if (!file) return fail(file.error());
  return state.write(file->name, file->bytes->reveal());
}

Result<std::optional<NodeCertificate>> read_node_certificate(const StateDir& state,
                                                             std::string_view node_id) {
  const auto name = node_file(node_id, ".pem"), key_name = node_file(node_id, ".key");
  if (!name) return fail(name.error());
  const auto certificate = read_pem(state, *name);
  if (!certificate) return fail(certificate.error());
  if (!*certificate) return std::optional<NodeCertificate>();
  auto key = read_pem(state, *key_name);
  if (!key) return fail(std::move(key.error()));
  if (!*key) return std::optional<NodeCertificate>();  // as good as none: the node asks for a new one
  return NodeCertificate{std::string((*certificate)->reveal()), **std::move(key)};
}

Result<void> write_node_certificate(const StateDir& state, std::string_view node_id,
                                    const NodeCertificate& node) {
  const auto name = node_file(node_id, ".pem"), key_name = node_file(node_id, ".key");
  if (!name) return fail(name.error());
  return write_pair(state, *key_name, node.private_key, *name, node.certificate);
}

}  // namespace p2p
