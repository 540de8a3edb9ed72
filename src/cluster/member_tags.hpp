// MemberTags: the tags of a cluster member. Copies share their content until one is changed, because every change of the
// cluster copies all members into a new view.
//
// Threads: like a string; different copies may be used by different threads.
#pragma once

#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "gossip/tags.hpp"

namespace p2p {

class MemberTags {
 public:
  MemberTags() = default;
  // NOLINTBEGIN(google-explicit-constructor): it stands in for a map
  MemberTags(gossip::Tags tags) : tags_(std::make_shared<const gossip::Tags>(std::move(tags))) {}
  MemberTags(std::initializer_list<gossip::Tags::value_type> tags) : MemberTags(gossip::Tags(tags)) {}
  // NOLINTEND(google-explicit-constructor)
  explicit MemberTags(std::shared_ptr<const gossip::Tags> tags) : tags_(std::move(tags)) {}

  /// Valid until this object is changed.
  [[nodiscard]] const gossip::Tags& all() const {
    static const gossip::Tags none;
    return tags_ ? *tags_ : none;
  }
  [[nodiscard]] auto begin() const { return all().begin(); }
  [[nodiscard]] auto end() const { return all().end(); }
  [[nodiscard]] auto find(std::string_view key) const { return all().find(key); }
  [[nodiscard]] bool contains(std::string_view key) const { return all().contains(key); }
  [[nodiscard]] bool empty() const { return all().empty(); }

  void set(std::string_view key, std::string value) {
    gossip::Tags changed = all();
    changed[std::string(key)] = std::move(value);
    *this = std::move(changed);
  }

  friend bool operator==(const MemberTags& a, const MemberTags& b) {
    return a.tags_ == b.tags_ || a.all() == b.all();
  }

 private:
  std::shared_ptr<const gossip::Tags> tags_;
};

}  // namespace p2p
