// MemberTags: the tags of a cluster member. Copies share their content until one is changed, because every change of the
// cluster copies all members into a new view. The tags that nodes set themselves are found without a search, because
// every such change also reads them for all members.
//
// Threads: like a string; different copies may be used by different threads.
#pragma once

#include <array>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "gossip/tags.hpp"

namespace p2p {

/// Besides these, a node sets those that begin with "@".
inline constexpr std::array<std::string_view, 13> node_tag_keys{
    "inst",        "role",           "cat_index",      "cat",      "svc",    "deg", "drain",
    "proto_level", "access_version", "deploy_version", "jwt_keys", "scheme", "ver"};

class MemberTags {
 public:
  MemberTags() = default;
  // NOLINTBEGIN(google-explicit-constructor): it stands in for a map
  MemberTags(gossip::Tags tags) : MemberTags(std::make_shared<const gossip::Tags>(std::move(tags))) {}
  MemberTags(std::initializer_list<gossip::Tags::value_type> tags) : MemberTags(gossip::Tags(tags)) {}
  // NOLINTEND(google-explicit-constructor)
  explicit MemberTags(std::shared_ptr<const gossip::Tags> tags);

  /// Valid until this object is changed.
  [[nodiscard]] const gossip::Tags& all() const;
  [[nodiscard]] auto begin() const { return all().begin(); }
  [[nodiscard]] auto end() const { return all().end(); }
  [[nodiscard]] auto find(std::string_view key) const { return all().find(key); }
  [[nodiscard]] bool contains(std::string_view key) const;
  [[nodiscard]] bool empty() const { return all().empty(); }
  /// Empty when there is no such tag.
  [[nodiscard]] std::string_view value(std::string_view key) const;

  void set(std::string_view key, std::string value);

  friend bool operator==(const MemberTags& a, const MemberTags& b) {
    return a.content_ == b.content_ || a.all() == b.all();
  }

 private:
  struct Content {
    std::shared_ptr<const gossip::Tags> all;
    bool has_at_tags = false;                                      // a key begins with "@"
    std::array<std::string_view, node_tag_keys.size()> of_node{};  // they point into `all`
  };

  std::shared_ptr<const Content> content_;  // null: no tags
};

}  // namespace p2p
