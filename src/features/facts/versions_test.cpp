#include "facts/versions.hpp"

#include <cstdio>
#include <memory>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>
#include <unistd.h>

#include "facts/facts_kit_test.hpp"

namespace p2p {
namespace {

using VersionPairs = std::vector<std::pair<std::string, std::string>>;

char sign_of(std::weak_ordering order) {
  if (order == 0) return '=';
  return order < 0 ? '<' : '>';
}

/// Complete versions that share a beginning, so that the comparison goes deep.
VersionPairs random_version_pairs(std::size_t count, const std::vector<std::string>& pieces) {
  std::seed_seq seed{count};
  std::mt19937 random(seed);
  const auto text = [&] {
    std::string made;
    for (auto n = random() % 3; n > 0; --n) made += pieces[random() % pieces.size()];
    return made;
  };
  VersionPairs pairs;
  while (pairs.size() < count) {
    const std::string start = "1" + text();
    const auto version = [&] { return (random() % 10 == 0 ? "1:" : "0:") + start + text() + "-1" + text(); };
    pairs.emplace_back(version(), version());
  }
  return pairs;
}

/// `script` prints one sign for each pair.
void expect_order_of(const std::string& script, const VersionPairs& pairs, VersionRules rules) {
  const FactsFolder folder;
  folder.put("compare", script);
  // NOLINTNEXTLINE(cert-env33-c): a script of this test
  const std::unique_ptr<FILE, int (*)(FILE*)> output(
      ::popen(("sh " + (folder.path / "compare").native()).c_str(), "r"), &::pclose);
  ASSERT_NE(output, nullptr);
  for (const auto& [a, b] : pairs)
    ASSERT_EQ(sign_of(compare_package_version(a, b, rules)), std::fgetc(output.get())) << a << " and " << b;
}

TEST(Versions, the_order_is_that_of_dpkg) {
  if (::access("/usr/bin/dpkg", X_OK) != 0) GTEST_SKIP() << "dpkg is not installed";
  const VersionPairs pairs =
      random_version_pairs(300, {"0", "1", "9", "00", ".", "~", "+", "a", "Z", "rc", "99999999999999999999"});
  std::string script =
      "c() { if dpkg --compare-versions $1 lt $2; then printf '<'; elif dpkg --compare-versions $1 gt $2; "
      "then printf '>'; else printf =; fi; }\n";
  for (const auto& [a, b] : pairs) script.append("c '").append(a).append("' '").append(b).append("'\n");
  expect_order_of(script, pairs, VersionRules::dpkg);
}

TEST(Versions, the_order_is_that_of_rpm) {
  if (::access("/usr/bin/rpm", X_OK) != 0) GTEST_SKIP() << "rpm is not installed";
  const VersionPairs pairs = random_version_pairs(
      1500, {"0", "1", "9", "00", ".", "~", "^", "_", "+", "a", "Z", "el", "99999999999999999999"});
  std::string script =
      "rpm --eval '%{lua: function c(a, b) print(({\"<\", \"=\", \">\"})[rpm.vercmp(a, b) + 2]) end\n";
  for (const auto& [a, b] : pairs) script.append("c(\"").append(a).append("\",\"").append(b).append("\")");
  expect_order_of(script + "}'", pairs, VersionRules::rpm);
}

TEST(Versions, dpkg_and_rpm_differ_on_letters_and_separators) {
  const auto both = [](std::string_view a, std::string_view b) {
    return std::string{sign_of(compare_version_text(a, b, VersionRules::dpkg)),
                       sign_of(compare_version_text(a, b, VersionRules::rpm))};
  };
  EXPECT_EQ(both("1.0~rc1", "1.0"), "<<");
  EXPECT_EQ(both("1.9", "1.10"), "<<");
  EXPECT_EQ(both("1.a", "1.1"), "><");
  EXPECT_EQ(both("1+1", "1.1"), "<=");
  EXPECT_EQ(both("1.0^git1", "1.0.1"), "><");
}

}  // namespace
}  // namespace p2p
