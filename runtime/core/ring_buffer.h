// A queue in one circular block of memory. Internal.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

namespace coracle::runtime_detail {

// First in, first out. Grows by doubling, so that in steady state it allocates nothing.
template <class T>
class RingBuffer {
 public:
  RingBuffer() = default;
  RingBuffer(const RingBuffer&) = delete;
  RingBuffer& operator=(const RingBuffer&) = delete;
  ~RingBuffer() {
    while (!empty()) pop_front();
    if (slots_ != nullptr) std::allocator<T>().deallocate(slots_, mask_ + 1);
  }

  [[nodiscard]] bool empty() const { return begin_ == end_; }
  [[nodiscard]] std::size_t size() const { return end_ - begin_; }

  // Makes room for `count` elements in all, so that adding that many allocates nothing.
  void reserve(std::size_t count) {
    while (slots_ == nullptr || count > mask_ + 1) grow();
  }

  void push_back(T&& value) {
    if (slots_ == nullptr || size() > mask_) [[unlikely]]
      grow();
    std::construct_at(slots_ + (end_ & mask_), std::move(value));
    ++end_;
  }

  // The same.
  //   Requires   that reserve() has made room for it.
  void push_back_reserved(T&& value) {
    std::construct_at(slots_ + (end_ & mask_), std::move(value));
    ++end_;
  }

  //   Requires   room for it: see reserve().
  void push_front_reserved(T&& value) {
    std::construct_at(slots_ + (--begin_ & mask_), std::move(value));
  }

  //   Requires   that it is not empty.
  [[nodiscard]] T& front() { return slots_[begin_ & mask_]; }
  //   Requires   `index` < size(). The front has index 0.
  [[nodiscard]] T& operator[](std::size_t index) { return slots_[(begin_ + index) & mask_]; }
  void pop_front() { std::destroy_at(slots_ + (begin_++ & mask_)); }

 private:
  void grow() {
    const std::size_t count = size();
    const std::size_t capacity = slots_ == nullptr ? 1 : 2 * (mask_ + 1);
    T* grown = std::allocator<T>().allocate(capacity);
    for (std::size_t i = 0; i < count; ++i) {
      std::construct_at(grown + i, std::move(front()));
      pop_front();
    }
    if (slots_ != nullptr) std::allocator<T>().deallocate(slots_, mask_ + 1);
    slots_ = grown;
    mask_ = capacity - 1;
    begin_ = 0;
    end_ = count;
  }

  T* slots_ = nullptr;
  std::size_t mask_ = 0;   // the number of slots, a power of two, less one
  std::size_t begin_ = 0;  // the low bits of both are the slot
  std::size_t end_ = 0;
};

}  // namespace coracle::runtime_detail
