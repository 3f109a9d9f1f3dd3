#!/usr/bin/env bash
# 启东市城市综合管理局执法音像记录设备配备和使用管理办法: a case of the Qidong city management bureau.
#
#   tests/regulations/qidong.sh path/to/strongroom [folder]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR
. "$(dirname "${BASH_SOURCE[0]}")/common.sh"

begin qidong-chengguan
hire keeper custodian U1
step "one bureau under the Qidong rules, on three nodes in three districts"

# 第四条
hire officer recorder U1
run custodian device equipment --unit U1
shows devices 1
shows officers 1
shows one_for 1
says '一人一部'
step "one camera is registered for one officer of the unit, beside what the text asks for (R-000-4 第四条)"

# 第三条
run custodian device issue D1 --to recorder --accessories '充电座、背夹'
refused legal NOT_YOUR_STEP R-000-3 device accept D1
run recorder device accept D1
run custodian device show D1
shows holder recorder
refused custodian DEVICES_OUTSTANDING R-000-3 device clearance recorder
step "the officer holds the camera after both have signed, and is not cleared to leave while he does (R-000-3 第三条)"

# 第七、九、十、十四条
opening=(activity open A-1 --unit U1 --place '人民中路城管驿站' --party '张某' --matter '占道经营'
    --officer '王某:苏ZF001' --officer '李某:苏ZF002' --started "$(ago 65)"
    --document '现场检查笔录' --document-start "$(ago 65)" --document-end "$(ago 5)")
refused recorder INVALID_ARGUMENT R-000-14 "${opening[@]}" --kind '上街巡逻'
run recorder "${opening[@]}" --kind '现场检查'
run station device dock-check D1 --offset-ms 0 --un-ingested 2 --battery 12
record first.mp4 65 45 --activity A-1
first=$item
record second.mp4 25 5 --activity A-1
second=$item
run station device dock-check D1 --offset-ms 0 --un-ingested 0
run recorder activity end A-1 --at "$(ago 5)"
run recorder activity show A-1
if same_day 5; then shows ingest on_time; fi
shows preservation gaps_open
step "an inspection of the twelve kinds is recorded and stored the same day, with a gap of 20 minutes (R-000-7, R-000-14, R-000-19)"

# 第十九条: 连续工作、异地执法……返回单位后24小时内
refused recorder INVALID_ARGUMENT R-000-19 activity return A-1 --at "$(ago 3)" --delay traffic
run recorder activity return A-1 --at "$(ago 3)" --delay 异地执法
returned=$(value record)
run recorder activity show A-1
says '"delay": "away"'
says '"delay_state": "waits"'
says 'DELAY_TO_CONFIRM'
refused recorder ROLE_NOT_ALLOWED - activity confirm-delay A-1 --record "$returned"
run unit-head activity confirm-delay A-1 --record "$returned"
run recorder activity show A-1
says '"delay_state": "confirmed"'
says '"delay_answered_by": "unit-head"'
run recorder activity open A-3 --unit U1 --kind site_inspection --place '通港路' --party '李某' --officer '王某:苏ZF001' \
    --officer '李某:苏ZF002' --started "$(ago 4400)"
run unit-head activity late --unit U1
shows activity A-3
shows state overdue
step "a reason for delay is the text's, and counts once the head has confirmed it; what never came is on the month's list (R-000-19 第十九条)"

# 第十三条
interruption=(activity interruption A-1 --from "$(ago 45)" --to "$(ago 25)")
refused recorder INVALID_ARGUMENT R-000-13 "${interruption[@]}" --cause '忘记开机' --voice-note "$second@2"
refused recorder STATEMENT_MISSING R-000-13 "${interruption[@]}" --cause '电量不足'
refused recorder INVALID_ARGUMENT R-000-13 "${interruption[@]}" --cause battery_low --voice-note "$first@2"
run recorder "${interruption[@]}" --cause '电量不足' --voice-note "$second@2.5"
run recorder activity show A-1
shows preservation complete
step "the flat battery is spoken of on the recording that resumed; nothing less closes the gap (R-000-11, R-000-13 第十三条)"

# 第二十条
run recorder item show "$first"
says '"officer": "王某 苏ZF001、李某 苏ZF002"'
if [ "$(value labels_missing)" = '[]' ]; then fail 'nobody has said what it shows'; fi
run recorder item label --activity A-1 摄录内容='占道经营现场检查'
for item in "$first" "$second"; do
    run recorder item show "$item"
    shows labels_missing '[]'
    shows content '占道经营现场检查'
done
step "four of the five contents of the archive entry stand in the registers, the fifth is typed once for the visit (R-000-20 第二十条)"

# 第二十一条: 投诉
run recorder activity open A-2 --unit U1 --kind site_inspection --place '人民中路城管驿站' --party '张某' --officer '王某:苏ZF001' \
    --officer '李某:苏ZF002' --started "$(ago 60)"
record third.mp4 60 50 --activity A-2
third=$item
run recorder item label "$third" content='当事人投诉执法态度'
run unit-head register notices --unit U1
says '"trigger": "objection_complaint_petition"'
says 'strongroom activity trigger A-2 objection_complaint_petition'
says 'strongroom request submit --act copy' # 应采取刻录光盘的方式
refused unit-head INVALID_ARGUMENT R-000-21b item trigger "$third" complaint --basis '12345工单88号'
says '有下列情形之一的'
run unit-head item trigger "$third" '投诉' --basis '12345工单88号'
says '"A-2"'
run unit-head register notices --unit U1
says_not '"trigger"'
record fourth.mp4 50 40 --activity A-2
fourth=$item
for item in "$third" "$fourth"; do
    run legal item explain "$item"
    shows kept_until null
    says '"rule": "R-000-21b"'
done
run unit-head item trigger "$first" other_important --basis '误录'
mistaken=$(value record)
step "a label speaks of a complaint, the head is asked, and the whole visit is kept without an end, also what comes later (R-000-21b, G7 第二十一条)"

run legal case open '启城罚〔2026〕8号' --unit U1 --title '占道经营'
run legal case bind '启城罚〔2026〕8号' --item "$first"
run legal item explain "$first"
says '"rule": "R-000-22"'
step "the other one is evidence of a case (R-000-22, G6 第二十二条)"

# 第二十五条: 公安、检察院、法院查阅
judicial=(request submit --act view --item "$first" --reason '办理行政诉讼案件')
refused legal FIELD_MISSING - "${judicial[@]}"
refused recorder ROLE_NOT_ALLOWED R-000-25a "${judicial[@]}" --field purpose=judicial
refused legal FIELD_MISSING R-000-25a "${judicial[@]}" --field purpose=judicial --field letter_no='法函7号'
judicial+=(--field 使用目的='办理相关案件' --field 来函文号='法函7号' --field 接收对象='人民法院')
run legal "${judicial[@]}" --field 查阅单位='启东市人民法院'
request=$(value request)
refused keeper APPROVAL_MISSING R-000-25a view "$request" "$first"
refused approver ROLE_NOT_ALLOWED R-000-25a request approve "$request"
run head request approve "$request"
refused custodian OUTSIDE_UNIT R-000-25a view "$request" "$first"
refused keeper FIELD_MISSING R-000-25a view "$request" "$first"
says 'viewer'
watch keeper "$folder/first.mp4" "$request" "$first" --field viewer='法官赵某'
step "a court views: the legal office reports, the head approves, the department that owns it registers and shows it (R-000-25a 第二十五条)"

# 第二十六条: 局各部门之间
internal=(request submit --act view --item "$first" --reason '案情会商' --field purpose=internal_department)
run recorder "${internal[@]}" --field viewer_dept='督查科' --field viewer='钱某'
request=$(value request)
run head request approve "$request"
internal_request=$request
refused recorder ROLE_NOT_ALLOWED R-000-26 view "$request" "$first"
watch keeper "$folder/first.mp4" "$request" "$first"
watch recorder "$folder/first.mp4" "$first" --reason '标注'
watch unit-head "$folder/first.mp4" "$first" --reason '日常检查'
step "another department views with the head's approval; none is needed by the head of the unit, and by the officer for labelling (R-000-20, R-000-26 第二十六条)"

# 第二十五、二十六条: 登记; 第二十七条: 考评; 第二十八条: 追究责任
registered keeper '查阅登记（办案机关）' 1
says '"text": "法官赵某"'
says '"by": "keeper"'
registered keeper '查阅登记（局各部门）' 1
says '"text": "占道经营现场检查"'
counts recorded 2 65
# The second visit ended 40 minutes ago, and has no reason for delay.
if same_day 40; then counts on-time 4 65; fi
counts gaps 0 65
counts views 4
follow legal item "$first"
says '"result": "APPROVAL_MISSING"'
step "the registers open with who saw what and when, the month has its figures, and the trail names every record (R-000-25a, R-000-27, R-000-28)"

# 第二十二、二十三条: 刻录光盘附卷
run recorder request submit --act copy --item "$first" --reason '刻录光盘附卷'
request=$(value request)
refused keeper APPROVAL_MISSING R-000-23 copy-out "$request" --to "$folder/unsigned"
refused approver ROLE_NOT_ALLOWED R-000-23 request approve "$request"
run unit-head request approve "$request"
refused keeper FIELD_MISSING R-000-23 copy-out "$request" --to "$folder/no-note"
says 'transcript'
says_not 'rec_start'
entry=(--field production_method='光盘刻录' --field purpose_of_proof='占道经营事实' --field transcript='见询问笔录')
hand_out keeper "$request" copy "$folder/first.mp4"
registered keeper '执法音像记录设备摄录内容刻盘存储记录表' 1
says '占道经营事实'
says '使用部门室主要负责人签字'
step "the disc for the dossier: the head of the department signs, the keeper writes the production note, the rest of the record is known (R-000-22, R-000-23 第二十二、二十三条)"

# 第二十五条: 移送
transferring=(request submit --act transfer --item "$first" --reason '作为证据移送' --field recipient_kind=police
    --field agent_id='警号110' --field letter_no='公函3号' --field receiving_org='启东市公安局')
refused unit-head ROLE_NOT_ALLOWED R-000-25b "${transferring[@]}"
run legal "${transferring[@]}" --field receiver='周某'
request=$(value request)
run head request approve "$request"
refused custodian OUTSIDE_UNIT R-000-25b copy-out "$request" --to "$folder/not-theirs"
hand_out keeper "$request" transfer "$folder/first.mp4"
transfer_request=$request
refused keeper GRANT_ENDED R-000-25b copy-out "$request" --to "$folder/twice"
registered keeper '移送登记' 1
says '"text": "启东市公安局"'
step "transferred to the police by the same chain, once, registered (R-000-25b 第二十五条)"

# 第二十七条: 局执法协调科会同局办公室、法制科……进行抽查
run inspector draw record --unit U1 --from "$(ago 1500)" --to "$(ago 0)" --ratio 100
draw=$(value draw)
for _ in $(seq 600); do
    run inspector draw show "$draw"
    if [ "$(value state)" = completed ]; then break; fi
    sleep 0.2
done
shows state completed
watch legal "$folder/first.mp4" "$first" --reason '抽查'
heads=(--head recorded='符合' --head uninterrupted='符合' --head handling='符合' --head devices='符合')
run inspector inspection result "$draw" --item "$first" "${heads[@]}" --head conduct='不符合：未亮证' \
    --head 事先告知='符合' --problem '未亮证'
run legal inspection result "$draw" --item "$second" "${heads[@]}" --head conduct='符合'
run legal inspection sheet "$draw"
says '未亮证'
step "one office draws, the legal one inspects with it, and both say 符合 or 不符合 under the five heads (R-000-27 第二十七条)"

# 第二十九条: 追究方式
sanction=(trail enter --item "$first" --person recorder --decided-by '局务会' --reason '未亮证')
refused legal INVALID_ARGUMENT R-000-29 "${sanction[@]}" --sanction '罚款'
run legal "${sanction[@]}" --sanction '通报批评'
run legal trail item "$first"
says '全局通报批评'
says '"act": "consequence.enter"'
step "the office decided on one of five sanctions, and the trail says which, and who decided (R-000-29 第二十九条)"

# 第二十四条: 密级
run legal item classify "$first" '国家秘密' --basis '保密办复函'
refused legal RESTRICTED R-000-24 request submit --act publish --item "$first" --reason '宣传' --field recipient_kind=society \
    --field channel='网站' --field clearance='未核'
run legal item classify "$first" open --basis '解密'
step "a state secret is published by nobody (R-000-24 第二十四条)"

# 第二十一条: 不少于6个月
record statement.pdf 4 4
statement=$item
not_disposable RETENTION_ACTIVE R-000-21a "$statement"
# 复制留存
released "$internal_request" "$first"
released "$transfer_request" "$first"
not_disposable RETENTION_ACTIVE R-000-22 "$first"
run legal case close '启城罚〔2026〕8号' --outcome '结案' --reason '已缴纳罚款'
refused legal TERM_MISSING G6 case archive '启城罚〔2026〕8号' --date "$(ago 1)"
run archivist case archive '启城罚〔2026〕8号' --date "$(ago 1)" --term-months 120
pass 200
run archivist disposal propose --dry-run --basis x --item "$statement"
shows eligible true
not_disposable RETENTION_ACTIVE R-000-21b "$first"
run legal correction propose trigger "$first" --record "$mistaken" --reason '误录'
correction=$(value correction)
not_disposable RETENTION_ACTIVE R-000-21b "$first"
run head correction approve "$correction"
not_disposable RETENTION_ACTIVE R-000-21b "$first"
pass 8
not_disposable RETENTION_ACTIVE R-000-22 "$first"
step "six months are the floor; a mistaken trigger is corrected by two offices and a week; the file's term goes on (R-000-21a, R-000-22, G7)"

pass 3700
not_disposable RETENTION_ACTIVE R-000-21b "$third"
not_disposable RETENTION_ACTIVE R-000-21b "$fourth"
dispose "$first"
run legal item show "$fourth"
shows item "$fourth"
step "ten years later the evidence is gone, and every recording of the complaint is still kept (R-000-21b 第二十一条)"

# 第三条
run recorder device return D1 --un-ingested 0 --accessories '充电座'
refused legal NOT_YOUR_STEP R-000-3 device accept D1
run custodian device accept D1
refused custodian DEVICES_OUTSTANDING R-000-3 device clearance recorder
says '背夹'
run custodian device ledger D1
entries=$(grep -c '"entry": ' <<<"$said")
run custodian device correct D1 "$((entries - 2))" --field accessories --value '充电座、背夹' --reason '次日补交'
run custodian device clearance recorder
step "the device is back, and the officer is cleared once its accessories are too (R-000-3 第三条)"
