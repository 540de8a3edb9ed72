// The sender and the receiver together, and each of them against a peer that misbehaves.
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <future>

#include <fcntl.h>
#include <gtest/gtest.h>

#include "channel/sockets.hpp"
#include "files/commit_batch.hpp"
#include "files/pieces.hpp"
#include "files/tree_receiver.hpp"
#include "files/tree_sender.hpp"

namespace p2p {
namespace {

class Copying : public testing::Test {
 protected:
  using Op = CopyMessage::Op;
  struct Ends {
    Channel near, far;
  };

  void SetUp() override {
    ASSERT_NE(::mkdtemp(folder.data()), nullptr);
    for (const char* name : {"from", "to", "other", "outside"}) std::filesystem::create_directory(at(name));
    writing.target = {at("to"), CopyTarget::Kind::folder};
    listener.on_result = [this](const CopyMessage& result, const std::string&) { results.push_back(result); };
    listener.on_bytes = [this](std::uint64_t bytes, bool is_passed_on) {
      (is_passed_on ? passed_on : sent) += bytes;
    };
  }
  void TearDown() override { std::filesystem::remove_all(folder); }

  [[nodiscard]] std::string at(const std::string& path) const { return folder + '/' + path; }
  void put(const std::string& path, const std::string& bytes) const { std::ofstream(at(path)) << bytes; }
  [[nodiscard]] std::string contents(const std::string& path) const {
    return (std::ostringstream() << std::ifstream(at(path)).rdbuf()).str();
  }
  [[nodiscard]] std::ptrdiff_t entries(const std::string& path) const {
    return std::distance(std::filesystem::directory_iterator(at(path)), {});
  }
  static Ends connected() {
    auto sockets = socket_pair().value();
    Ends ends{Channel(std::move(sockets.first)), Channel(std::move(sockets.second))};
    ends.near.set_timeout(std::chrono::seconds(60));
    ends.far.set_timeout(std::chrono::seconds(60));
    return ends;
  }
  static std::string digest_of(const std::string& bytes) { return hex(as_text(sha256(bytes))); }

  Result<void> copy(const std::string& source, Channel* other_node = nullptr) {
    Ends ends = connected();
    auto receiving = std::async(std::launch::async, [&] {
      Channel own = std::move(ends.far);
      return receive_tree(own, writing, nullptr, other_node);
    });
    Channel own = std::move(ends.near);
    return send_tree(
        own, {.sources = {{at(source)}}, .has_other_source = other_node != nullptr, .digests = &digests},
        listener);
  }

  /// The sender says this, with `data` after each `begin`, and is then silent or ends the copy.
  Result<void> receive(const std::vector<CopyMessage>& messages, const std::string& data = "x",
                       bool ends_copy = true) {
    Ends ends = connected();
    ends.far.set_timeout(std::chrono::milliseconds(1));
    for (const CopyMessage& message : messages) {
      ends.near.queue(message.to_value());
      if (message.op == Op::begin) ends.near.queue(Channel::Type::data, data);
    }
    if (ends_copy) ends.near.queue(Channel::Type::end);
    EXPECT_TRUE(ends.near.flush());
    return receive_tree(ends.far, writing, &listener);
  }
  static std::vector<CopyMessage> file_at(const std::string& path, std::vector<CopyMessage> before = {}) {
    before.push_back({.op = Op::file, .id = 1, .path = path, .mode = 0644, .size = 1});
    before.push_back({.op = Op::begin, .id = 1});
    before.push_back({.op = Op::end, .size = 1, .sha256 = digest_of("x")});
    return before;
  }
  /// Runs `change` when the first piece has been read.
  void while_reading(std::function<void()> change) {
    listener.on_bytes = [change = std::move(change)](std::uint64_t, bool) mutable {
      if (change) std::exchange(change, {})();
    };
  }

  DigestCache digests;
  std::string folder = testing::TempDir() + "p2p-copy-XXXXXX";
  const std::string large = std::string(min_resumed_file, 'a') + std::string(min_resumed_file, 'b');
  ReceiveOptions writing;
  CopyListener listener;
  std::vector<CopyMessage> results;
  std::uint64_t sent = 0, passed_on = 0;
};

TEST_F(Copying, more_files_than_can_be_offered_at_once_arrive_and_are_then_skipped) {
  const std::size_t count = (2 * max_open_offers) + 1;
  for (std::size_t i = 0; i < count; ++i) put("from/" + std::to_string(i), std::to_string(i));
  ASSERT_TRUE(copy("from/"));
  for (std::size_t i = 0; i < count; ++i) ASSERT_EQ(contents("to/" + std::to_string(i)), std::to_string(i));
  EXPECT_EQ(std::ranges::count(results, Op::changed, &CopyMessage::op), count);
  EXPECT_EQ(entries("to"), count);
  results.clear();
  sent = 0;
  ASSERT_TRUE(copy("from/"));
  EXPECT_EQ(std::ranges::count(results, Op::unchanged, &CopyMessage::op), count + 1);
  EXPECT_EQ(sent, 0);
}

TEST_F(Copying, a_file_that_cannot_be_renamed_in_a_long_copy_is_reported_and_the_others_arrive) {
  const std::size_t count = 3000;
  TargetFolder target(writing.target, false);
  ASSERT_TRUE(target.place({.op = Op::folder}));
  std::filesystem::create_directory(at("to/7"));
  CommitBatch batch(target, listener);
  for (std::size_t i = 0; i < count; ++i) {
    const std::string name = std::to_string(i);
    put("to/part-" + name, name);
    batch.add({.path = name, .result = {.op = Op::changed, .path = name}, .part = "part-" + name});
  }
  batch.commit();
  ASSERT_EQ(results.size(), count);
  for (std::size_t i = 0; i < count; ++i) {
    ASSERT_EQ(results[i].path, std::to_string(i));
    ASSERT_EQ(results[i].op, i == 7 ? Op::failed : Op::changed);
  }
  EXPECT_EQ(contents("to/2999"), "2999");
  EXPECT_EQ(entries("to"), count);
}

TEST_F(Copying, a_digest_from_an_earlier_node_is_used_and_verified) {
  put("from/a", "new");
  struct stat facts{};
  ASSERT_EQ(::stat(at("from/a").c_str(), &facts), 0);
  digests.add(facts, digest_of("old"));
  ASSERT_TRUE(copy("from/a"));
  EXPECT_EQ(results.at(0).op, Op::failed);
  EXPECT_EQ(entries("to"), 0);
}

TEST_F(Copying, a_path_that_leaves_the_target_ends_the_copy) {
  for (const std::string& path : {std::string("../outside/x"), at("outside/x"),
                                  std::string("a/../../outside/x"), std::string(".."), std::string()})
    EXPECT_FALSE(receive(file_at(path))) << path;
  EXPECT_EQ(entries("outside") + entries("to"), 0);
}

TEST_F(Copying, nothing_is_written_through_a_link_that_was_sent_or_was_there_before) {
  put("outside/x", "old");
  std::filesystem::create_symlink(at("outside/x"), at("to/file"));
  EXPECT_TRUE(receive({{.op = Op::link, .path = "link", .text = at("outside")}}));
  (void)receive(file_at("link/x", {{.op = Op::folder, .path = "link"}}));
  (void)receive(file_at("new/x", {{.op = Op::link, .path = "new", .text = at("outside")}}));
  (void)receive({{.op = Op::folder, .path = "link/folder"}});
  EXPECT_TRUE(receive(file_at("file")));
  EXPECT_EQ(contents("to/file"), "x");
  EXPECT_EQ(contents("outside/x"), "old");
  EXPECT_EQ(entries("outside"), 1);
}

TEST_F(Copying, a_node_can_send_only_the_names_that_were_requested) {
  writing.target.sources = {"/var/log/*.log"};
  EXPECT_FALSE(receive(file_at(".bashrc")));
  EXPECT_FALSE(receive({{.op = Op::link, .path = "a.log", .text = "/etc"}}));
  EXPECT_EQ(entries("to"), 0);
  EXPECT_TRUE(receive(file_at("a.log")));
}

TEST_F(Copying, damaged_data_leaves_the_old_file) {
  put("to/file", "old");
  ASSERT_TRUE(receive(file_at("file"), "y"));
  EXPECT_EQ(results.at(0).op, Op::failed);
  EXPECT_EQ(contents("to/file"), "old");
  EXPECT_EQ(entries("to"), 1);
}

TEST_F(Copying, an_interrupted_file_is_resumed_only_if_its_beginning_is_still_the_same) {
  put("from/file", large);
  for (const char first : {'a', 'z'}) {
    put("to/file", "old");
    EXPECT_FALSE(
        receive({{.op = Op::file, .id = 1, .path = "file", .size = large.size()}, {.op = Op::begin, .id = 1}},
                std::string(1000, first), false));
    EXPECT_EQ(contents("to/file"), "old");
    sent = 0;
    ASSERT_TRUE(copy("from/file"));
    EXPECT_EQ(sent, large.size() - (first == 'a' ? 1000 : 0));
    EXPECT_TRUE(contents("to/file") == large);
    EXPECT_EQ(entries("to"), 1);
  }
}

TEST_F(Copying, a_log_that_grows_is_copied_as_it_was_and_the_result_says_so) {
  put("from/log", large);
  while_reading([&] { std::ofstream(at("from/log"), std::ios::app) << "more"; });
  ASSERT_TRUE(copy("from/log"));
  EXPECT_TRUE(contents("to/log") == large);
  EXPECT_EQ(results.at(0).size, large.size());
}

TEST_F(Copying, a_file_that_is_rewritten_or_truncated_while_it_is_read_fails) {
  for (const std::string& next : {std::string(large.size() + 1, 'z'), std::string("short")}) {
    put("from/file", large);
    while_reading([&] { put("from/file", next); });
    ASSERT_TRUE(copy("from/file"));
    EXPECT_EQ(results.back().op, Op::failed);
    EXPECT_EQ(entries("to"), 0);
  }
}

TEST_F(Copying, another_node_serves_a_file_only_if_it_has_the_hash_that_the_client_names) {
  put("from/file", large);
  for (const bool is_equal : {true, false}) {
    put("other/file", is_equal ? large : std::string(large.size(), 'z'));
    put("to/file", "old");
    sent = passed_on = 0;
    Ends ends = connected();
    auto serving = std::async(std::launch::async, [&] {
      Channel own = std::move(ends.far);
      return serve_pieces(own, {at("other")});
    });
    Channel other = std::move(ends.near);
    ASSERT_TRUE(copy("from/file", &other));
    EXPECT_EQ(passed_on, is_equal ? large.size() : 0);
    EXPECT_EQ(sent, is_equal ? 0 : large.size());
    EXPECT_TRUE(contents("to/file") == large);
  }
}

TEST_F(Copying, wrong_pieces_from_another_node_are_replaced_by_those_of_the_client) {
  const std::string right(min_passed_file, 'a');
  put("from/file", right);
  Ends ends = connected();
  ends.far.queue(Channel::Type::data, std::string(right.size(), 'z'));
  ASSERT_TRUE(ends.far.send(Channel::Type::end));
  ASSERT_TRUE(copy("from/file", &ends.near));
  EXPECT_TRUE(contents("to/file") == right);
  EXPECT_EQ(sent, right.size());
}

}  // namespace
}  // namespace p2p
