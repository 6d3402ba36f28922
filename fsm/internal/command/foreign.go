package command

// ForeignCategories are the ACL categories of Redis and its modules that Redfence lacks.
const ForeignCategories = "array bloom cms cuckoo json search tdigest timeseries topk"

// ForeignCommands are the commands that Redfence lacks, of Redis 6.2 to 8 with Sentinel and the bundled modules, and of Valkey up to 9.1.
// Rules of users can name them, to no effect. Both lists belong to the format: a further name needs a rule, and none may leave.
const ForeignCommands = `
_ft.config _ft.config|get _ft.config|help _ft.config|set _ft.debug _ft.debug|_ft.aggregate _ft.debug|_ft.hybrid _ft.debug|_ft.profile
_ft.debug|_ft.search _ft.debug|bg_scan_controller _ft.debug|clear_pending_topology _ft.debug|coord_threads
_ft.debug|delete_local_coord_cursors _ft.debug|delete_local_cursors _ft.debug|disk_flush _ft.debug|disk_io_control _ft.debug|docidtoid
_ft.debug|docinfo _ft.debug|dump_deleted_ids _ft.debug|dump_geomidx _ft.debug|dump_hnsw _ft.debug|dump_invidx _ft.debug|dump_numidx
_ft.debug|dump_numidxtree _ft.debug|dump_phonetic_hash _ft.debug|dump_prefix_trie _ft.debug|dump_schema _ft.debug|dump_suffix_trie
_ft.debug|dump_tagidx _ft.debug|dump_terms _ft.debug|ft.aggregate _ft.debug|ft.hybrid _ft.debug|ft.profile _ft.debug|ft.search
_ft.debug|gc_clean_numeric _ft.debug|gc_continue_schedule _ft.debug|gc_forcebginvoke _ft.debug|gc_forceinvoke _ft.debug|gc_stop_schedule
_ft.debug|gc_wait_for_jobs _ft.debug|get_hide_user_data_from_logs _ft.debug|get_max_doc_id _ft.debug|git_sha _ft.debug|help
_ft.debug|idtodocid _ft.debug|indexer_sleep_before_yield_micros _ft.debug|indexes _ft.debug|info _ft.debug|info_tagidx
_ft.debug|invidx_summary _ft.debug|numidx_summary _ft.debug|pause_topology_updater _ft.debug|query_controller
_ft.debug|register_test_scorers _ft.debug|resume_topology_updater _ft.debug|set_max_indexes _ft.debug|set_monitor_expiration
_ft.debug|shard_connection_states _ft.debug|spec_invidxes_info _ft.debug|ttl _ft.debug|ttl_expire _ft.debug|ttl_pause _ft.debug|vecsim_info
_ft.debug|vecsim_mock_timeout _ft.debug|workers _ft.debug|yields_counter arcount ardel ardelrange arget argetrange argrep arinfo arinsert
arlastitems arlen armget armset arnext arop arring arscan arseek arset backup backup|abort backup|cleanup backup|help backup|list
backup|seal backup|start backup|status bf.add bf.card bf.debug bf.exists bf.info bf.insert bf.loadchunk bf.madd bf.mexists bf.reserve
bf.scandump bgrewriteaof bgsave bitcount bitfield bitfield_ro bitop bitpos blmovem cf.add cf.addnx cf.compact cf.count cf.debug cf.del
cf.exists cf.info cf.insert cf.insertnx cf.loadchunk cf.mexists cf.reserve cf.scandump client|capa client|import-source clusterscan
cluster|addslots cluster|addslotsrange cluster|bumpepoch cluster|cancelslotmigrations cluster|count-failure-reports cluster|delslots
cluster|delslotsrange cluster|failover cluster|flushslot cluster|flushslots cluster|forget cluster|getslotmigrations cluster|meet
cluster|migrateslots cluster|migration cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch cluster|setslot
cluster|slot-stats cluster|syncslots cms.incrby cms.info cms.initbydim cms.initbyprob cms.merge cms.query commandlog commandlog|get
commandlog|help commandlog|len commandlog|reset debug dump failover fcall fcall_ro ft._aliasaddifnx ft._aliasdelifx ft._alterifnx
ft._createifnx ft._dropifx ft._dropindexifx ft._list ft.add ft.aggregate ft.aliasadd ft.aliasdel ft.aliaslist ft.aliasupdate ft.alter
ft.config ft.config|get ft.config|help ft.config|set ft.create ft.cursor ft.cursor|del ft.cursor|gc ft.cursor|profile ft.cursor|read
ft.debug ft.del ft.dictadd ft.dictdel ft.dictdump ft.drop ft.dropindex ft.explain ft.explaincli ft.get ft.hybrid ft.info ft.mget ft.profile
ft.safeadd ft.search ft.spellcheck ft.sugadd ft.sugdel ft.sugget ft.suglen ft.synadd ft.syndump ft.synupdate ft.tagvals function|delete
function|dump function|kill function|load function|restore function|stats geoadd geodist geohash geopos georadius georadius_ro
georadiusbymember georadiusbymember_ro geosearch geosearchstore getbit himport himport|discard himport|discardall himport|prepare
himport|set host: hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop increx json.arrappend json.arrindex
json.arrinsert json.arrlen json.arrpop json.arrtrim json.clear json.debug json.debug|help json.debug|memory json.del json.forget json.get
json.merge json.mget json.mset json.numincrby json.nummultby json.numpowby json.objkeys json.objlen json.resp json.set json.strappend
json.strlen json.toggle json.type lastsave latency|graph lcs lmovem lolwut memory|malloc-stats migrate module|load module|loadex
module|unload monitor pfadd pfcount pfdebug pfmerge pfselftest post psync replconf replicaof restore restore-asking save script|debug
script|show sdiffcard search.clusterinfo search.clusterrefresh search.clusterset sentinel|config sentinel|debug sentinel|failover
sentinel|flushconfig sentinel|get-primary-addr-by-name sentinel|info-cache sentinel|is-master-down-by-addr sentinel|is-primary-down-by-addr
sentinel|monitor sentinel|pending-scripts sentinel|primaries sentinel|primary sentinel|remove sentinel|reset sentinel|set
sentinel|simulate-failure setbit shutdown slaveof sort sort_ro stralgo sunioncard swapdb sync tdigest.add tdigest.byrank tdigest.byrevrank
tdigest.cdf tdigest.create tdigest.info tdigest.max tdigest.merge tdigest.min tdigest.quantile tdigest.rank tdigest.reset tdigest.revrank
tdigest.trimmed_mean timeseries.clusterset timeseries.refreshcluster topk.add topk.count topk.incrby topk.info topk.list topk.query
topk.reserve trimslots ts.add ts.alter ts.create ts.createrule ts.decrby ts.del ts.deleterule ts.get ts.incrby ts.info ts.madd ts.mget
ts.mrange ts.mrevrange ts.nrange ts.nrevrange ts.queryindex ts.querylabels ts.range ts.read ts.revrange vadd vcard vdim vemb vgetattr vinfo
vismember vlinks vrandmember vrange vrem vsetattr vsim xack xackdel xadd xautoclaim xcfgset xclaim xdel xdelex xgroup xgroup|create
xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|help xgroup|setid xidmprecord xinfo xinfo|consumers xinfo|groups xinfo|help
xinfo|stream xlen xnack xpending xrange xread xreadgroup xrevrange xsetid xtrim
`
