# frozen_string_literal: true

require "digest"
require "securerandom"
require_relative "connect"
require_relative "plain"

# A replay of redlock-rb, over ruby-redis.
# Its script to take a lock also extends it, by the value.
class RedlockRb
  include Polls

  VERSION = "replay of f176e5748a"

  SCRIPTS = {
    take: <<~LUA,
      local free = redis.call('EXISTS', KEYS[1]) == 0
      if (free and ARGV[3] == 'yes') or redis.call('GET', KEYS[1]) == ARGV[1] then
        return redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
      end
    LUA
    give: <<~LUA,
      if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
      return redis.call('DEL', KEYS[1])
    LUA
    look: <<~LUA
      return {redis.call('GET', KEYS[1]), redis.call('PTTL', KEYS[1])}
    LUA
  }.freeze
  SHAS = SCRIPTS.transform_values { |text| Digest::SHA1.hexdigest(text) }.freeze

  def initialize(addresses, name, lease)
    @masters = addresses.map { |address| connect(address) }
    @name = name
    @millis = (lease * 1000).to_i
  end

  def try_lock
    @value = SecureRandom.uuid
    take
  end

  # The extension is the same call with the holder's value, so it also takes a lock that has expired.
  def extend_lease
    take && @masters.count { |master| holds?(master) } >= quorum
  end

  # lock_info is what the library's lock returns.
  def token(redis = @masters.first, lock_info = { resource: @name, value: @value })
    # token-begin redlock-rb
    redis.call("LOCK.TOKEN", lock_info[:resource], lock_info[:value])
    # token-end
  end

  # It looks at no answer, and tells none.
  def unlock
    @masters.each do |master|
      script(master, :give, @value)
    rescue Redis::BaseError
      next
    end
    nil
  end

  private

  def take
    return true if agreed?

    unlock
    false
  end

  def quorum
    @masters.size / 2 + 1
  end

  # Asks one master after the other. So many errors that the others are no quorum are raised.
  def agreed?
    began = Process.clock_gettime(Process::CLOCK_MONOTONIC)
    errors = []
    votes = @masters.count do |master|
      script(master, :take, @value, @millis, "yes")
    rescue Redis::BaseError => e
      errors << e
      nil
    end
    raise errors.first if errors.size >= quorum

    took = (Process.clock_gettime(Process::CLOCK_MONOTONIC) - began) * 1000
    votes >= quorum && @millis - took - (@millis * 0.01 + 2) > 0
  end

  def holds?(master)
    value, left = script(master, :look)
    value == @value && left.positive?
  rescue Redis::BaseError
    false
  end

  # A server that doesn't know the script gets all three, and is asked once more.
  def script(master, which, *args)
    loaded = false
    begin
      master.evalsha(SHAS[which], keys: [@name], argv: args)
    rescue Redis::CommandError => e
      raise if loaded || !e.message.include?("NOSCRIPT")

      SCRIPTS.each_value { |text| master.script(:load, text) }
      loaded = true
      retry
    end
  end
end
