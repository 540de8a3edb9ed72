// The order of versions, by the rules of dpkg (deb-version(7)) or of rpm (rpm-version(7)).
//
// Pure. Threads: any.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

namespace p2p {

enum class VersionRules : std::uint8_t { dpkg, rpm };

/// Compares texts that have no epoch and no revision: a part of a package's version, or the release of a kernel.
[[nodiscard]] std::weak_ordering compare_version_text(std::string_view a, std::string_view b,
                                                      VersionRules rules);

/// [EPOCH:]UPSTREAM[-REVISION]; what is missing is empty.
struct PackageVersion {
  std::string_view epoch, upstream, revision;

  [[nodiscard]] static PackageVersion split(std::string_view text);
};

/// Compares an installed version with one that a user has written. The epoch and the revision count only if `given` has
/// them: 1:9.2p1-2 is less than 9.3, and equal to 9.2p1.
[[nodiscard]] std::weak_ordering compare_package_version(std::string_view installed, std::string_view given,
                                                         VersionRules rules);

}  // namespace p2p
