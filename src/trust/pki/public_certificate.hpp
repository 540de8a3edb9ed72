// PublicCertificate: a certificate for people, issued by a public CA or that of a company, by which browsers and
// curl recognise a node. An administrator provides it as two PEM files.
//
// Reading is lenient about how the files were saved (byte order marks, UTF-16, CRLF, indentation, further
// text), and strict about what a server would fail with later.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/secrets/secret.hpp"
#include "base/time/clock.hpp"

namespace p2p {

struct PublicCertificate {
  std::string chain;                     ///< PEM: the certificate, then those that issued it
  Secret private_key;                    ///< PEM
  std::string names;                     ///< "admin.example, 10.0.0.5"; may be empty
  WallTime valid_from, valid_until;      ///< in whole seconds
  std::vector<std::string> dns_names{};  ///< all of them, in lower case
};

/// Whether one of a certificate's names, which may be wildcards, stands for `host`.
[[nodiscard]] bool covers_host(const std::vector<std::string>& dns_names, std::string_view host);
/// The covered name that most likely leads to the machine with `own_names`. Empty if only wildcards remain to choose from.
[[nodiscard]] std::string covered_host(const std::vector<std::string>& dns_names,
                                       const std::vector<std::string>& own_names);

/// A file and its content. Its name begins the error messages.
struct PemFile {
  std::string path;
  Secret content;
};

/// invalid_params with the cause and the remedy when a file is not PEM, lacks its part, needs a password, or
/// the key does not belong to the first certificate; or when the certificate is not valid at `now`.
[[nodiscard]] Result<PublicCertificate> read_public_certificate(const PemFile& chain, const PemFile& key,
                                                                WallTime now);

}  // namespace p2p
