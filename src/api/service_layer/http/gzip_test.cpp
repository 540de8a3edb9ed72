#include "service_layer/http/gzip.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

TEST(Gzip, survives_a_round_trip) {
  std::string text;
  for (int i = 0; i < 2000; ++i) text += "line " + std::to_string(i) + '\n';
  const std::string small = gzip(text);
  EXPECT_LT(small.size(), text.size() / 2);
  EXPECT_EQ(gunzip(small), text);
}

TEST(Gzip, data_that_does_not_shrink_is_left_unchanged) {
  std::string noise;
  std::uint64_t state = 88172645463325252;
  while (noise.size() < 8192) {
    state ^= state << 13;
    state ^= state >> 7;
    state ^= state << 17;
    noise.append(reinterpret_cast<const char*>(&state), sizeof state);
  }
  EXPECT_EQ(gzip(noise), "");
}

TEST(Gzip, is_undone) {
  const std::string text(200'000, 'x');
  EXPECT_EQ(gunzip(gzip(text)), text);
  EXPECT_EQ(gunzip("no gzip"), "");
  EXPECT_EQ(gunzip(gzip(text).substr(0, 50)), "");
}

TEST(Gzip, is_used_only_if_the_client_accepts_it) {
  for (const char* header :
       {"gzip", "deflate, gzip", "GZIP;q=0.5", "br;q=1.0, gzip;q=0.8, *;q=0.1", "*", "x-gzip"})
    EXPECT_TRUE(accepts_gzip(header)) << header;
  for (const char* header :
       {"", "identity", "br", "gzip;q=0", "gzip; q=0.000, *", "*;q=0", "gzipped", "deflate"})
    EXPECT_FALSE(accepts_gzip(header)) << header;
}

}  // namespace
}  // namespace p2p
