/* The senses that parsed_question.h knows, and their English phrases and synonyms. The format is in lexicon.h. */
#include "route/content/semantic/lexicon.h"

const char *const lexicon_senses[SENSE_KINDS] = {
	[SENSE_MOVABLE] = "best price this me their online now fast easy again still yet also "
			  "always often sometimes already later free possible off up down out back away together "
			  "abroad way_to differ here stay oneself most even well",
	[SENSE_QUESTION] = "what who whom whose when where why how how_much how_many how_long how_often what_to_do",
	[SENSE_MODAL] = "can may must should will would",
	[SENSE_NEGATION] = "not never",
	[SENSE_LINK] = "and or but then because",
	[SENSE_ROLE] =
		"of out_of owner to from by for with in on about than as like=similar_to=such_as if before after during without "
		"between against under over through until since",
	[SENSE_SUBJECT] = "i you one",
	[SENSE_OWNER] = "my your",
	[SENSE_ARTICLE] = "a the masculine feminine neuter plural accusative dative",
	[SENSE_AUXILIARY] = "be do have past",
};

const char *const lexicon_light[LIGHT_CLASSES] = {
	[LIGHT_VERB] = "get give use put find know buy visit read play follow prepare involve practice provide offer "
		       "apply choose face recommend encounter call hear see belong pursue bring base lead attend "
		       "decide mean name refer engage undergo exist happen seem come suppose",
	[LIGHT_HELPER] = "have make take perform conduct go start try keep learn want become manage think consider "
			 "feel tend",
	[LIGHT_MODAL] = "can should would",
	[LIGHT_QUESTION] = "what who where how why",
	[LIGHT_QUANTITY] = "all most more much many",
	[LIGHT_NOUN] = "thing something way concept definition idea fact process skill aspect factor sense place type",
	[LIGHT_CATEGORY] = "language movie novel series game exam brand company year country framework platform",
	[LIGHT_ADJECTIVE] = "possible various own typical actual exact certain particular such usual relevant "
			    "appropriate this their",
	[LIGHT_EMPHASIS] = "main real true common easy whole proper specific general overall popular potential "
			   "fundamental essential ideal perfect",
	[LIGHT_PRAISE] = "best good effective efficient useful helpful interesting important nice cool amazing "
			 "awesome wonderful notable decent suitable reliable successful favorite "
			 "excellent fascinating incredible fantastic outstanding valuable promising coolest nicest "
			 "ultimate worthwhile",
	[LIGHT_ADVERB] = "still now even also well mostly truly personally already yet oneself anyway anymore around "
			 "specifically definitely certainly absolutely honestly seriously literally essentially mainly "
			 "primarily particularly especially significantly greatly highly fairly rather somehow "
			 "probably perhaps maybe commonly precisely accurately clearly constantly continuously "
			 "consistently and",
	[LIGHT_PERSON] = "someone person they them",
};

static const char *const phrases[] = {
	/* Fillers */
	":please=kindly=pls=plz=really=actually=exactly=just=simply=basically=ever=it=its=that=so=very=quite="
	"currently=usually=typically=normally=generally=in_general=possibly=properly=correctly=successfully="
	"effectively=efficiently=in_an_{effective,efficient}_way=approximately=roughly=hi=hello=hey="
	"{hi,hello,hey}_there=good_{morning,afternoon,evening}=thanks=thank_you=thanks_in_advance=sorry=excuse_me="
	"quick_question=i_have_a_{,quick}_question=by_the_way=at_all=any_{help,ideas,advice,suggestions}="
	"in_your_opinion=according_to_you=so_far=located=situated=out_there=some_of=any_of=in_any_way=for_me="
	"of_all_time=in_history=on_earth=on_average=for_sure=in_total=in_fact=in_reality=as_a_whole=to_date=so_much=is_it_true_that=do_you_{,really}_{think,believe}_that=if_{so,yes}=or_not=if_any=these_days",
	/* Articles, pronouns and auxiliaries */
	"the a=an=some=any a_few a_little i=we you my=our your me=us this=these he him his she her they them their "
	"oneself:myself=yourself=oneself=ourselves=themselves owner:s be=is=are=am=being=been=re=m be+past:was=were "
	"do=does do+past:did have=has=having=ve=ve_got={have,has}_got have+past:had be:{it,that}_s i+be:im "
	"perform:doing your:one_s a:one_of_{,the} can+one:can_one should+one:should_one do+one:does_one one+can:one_can "
	"one+should:one_should",
	/* Modal verbs */
	"can=could={,be,is,are,am}_able_to=is_it_possible_{that,for}=it_{is,s}_possible_to "
	"how?+can+i:{can,could,may}_{i,we}=is_it_possible_to can+i:{am,are}_{i,we}_{able,allowed,permitted}_to=is_it_possible_for_me_to may=might "
	"do+i+must:do_{i,we}_{need,have}_to should=shall=ought_to=supposed_to would will=ll={,is,are}_going_to=gonna would+i:i_d "
	"must={need,needs,have,has}_to=need=needs=require=requires={,is,are,be}_{required,necessary,needed}_{,to}="
	"is_it_{necessary,required,mandatory}_to",
	/* Negations */
	"not=no=no_longer never do+not:don_t=doesn_t=dont=doesnt be+not:isn_t=aren_t=isnt=arent "
	"do+past+not:didn_t=didnt be+past+not:wasn_t=weren_t have+not:haven_t=hasn_t would+not:wouldn_t "
	"can+not:cannot=can_t=cant=couldn_t={,am,m,is,are}_unable_to={,am,m,is,are}_not_able_to should+not:shouldn_t "
	"will?+do+not:won_t=wont",
	/* Prepositions and links */
	"of out_of to=into=onto=in_order_to from by for with=using=by_using in=at=within on=upon "
	"about=regarding=concerning={in,with}_{regard,regards,respect}_to=related_to than as like if=in_case=whether before=prior_to after during=while without "
	"between against under=below over=above through=via until=till since and or=vs=versus but then because",
	/* Question words */
	"what=which=which_one=what_{kind,kinds,type,types,sort}_of what+be:what_s=whats=what_do_you_think_{is,are} "
	"what+be+example?+a:what_are_some_{,of}_{,the}_examples_of "
	"what+be+the:what_do_{you,we}_mean_by=what_is_meant_by=what_is_the_definition_of who=whom who+be:who_s=who_do_you_think_is whose "
	"when=what_time={at,on}_{what,which}_{time,date} where where+be:where_s "
	"why=how_come=what_{is,s}_causing=for_what_reason=what_{is,s,are}_{,the}_{,main}_{reason,reasons}_{,why,that,for,behind} "
	"how=in_what_{way,ways} how+be:how_s how_many how_much how_long=how_much_time how_often=how_frequently "
	"what+be+price:how_much_{is,are} what+height:how_{tall,high} what+age:how_old what+size:how_{big,large} "
	"what+distance:how_far what+be+best:what_are_{,some}_{good,great}=what_are_some_of_the_{good,great} "
	"what_to_do=what_{should,can,do,shall}_{i,we,you,one}_do_{,if,when,about}=what_to_do_{if,when,about} "
	"what+feel_like:{what,how}_{is,s}_it_{,really}_like_{,to}=what_it_{is,s}_{,really}_like_{,to}={what,how}_does_it_feel_{,like}_{,to} "
	"what+would?+happen+if:what_if what+mean:what_does_it_mean how_you_think:how_do_you_{feel,think,like,work} "
	"why?:why_or_why_not=if_{so,yes,not}_{,then}_why how?:if_{so,yes}_{,then}_how how+work?:how_does_it_work=how_do_they_work",
	/* Ways to ask for instructions */
	"how+how_to?+can?+do+one:how_to=how_{do,can,could,should,would,shall,will,may,does}_{i,we,you,one,someone,anyone,people}="
	"how_{i,we,one}_{can,do,should}=how_{can,does,should}_a_person=how_{do,can,would,should}_{i,you}_go_about="
	"how_is_it_possible_to=what_{can,should,do,must}_{i,we,you,one,someone}_do_to="
	"what_{can,should}_{i,one}_do_in_order_to=what_do_{i,you}_{need,have}_to_do_to="
	"what_steps_{can,should,do}_i_take_to=what_are_some_of_the_best_ways_to="
	"{what,which}_{is,s}_{,the,a}_{,best,good,easiest,easy,simplest,right,correct,proper}_way_{to,of,for}="
	"{what,which}_are_{,the,some}_{,best,good,great,easiest,easy,simple,effective,different}_ways_{to,of,for}="
	"what_{is,s,are}_the_{steps,process,procedure}_{to,for,of}=what_is_the_best_{method,approach}_{to,of,for}="
	"what_are_{,some}_{,good}_tips_{to,for,on}={,the}_{best,easiest}_way_to={steps,instructions}_{to,for}="
	"what_{can,should,must}_be_done_to=what_{can,should}_{i,we}_do_for=what_are_{,some,the}_ways_{i,we,you}_can="
	"{good,best}_ways_to=what_are_{some,the}_{good,best}_{methods,steps}_to=walk_me_through "
	"how+how_to?+can?+do+one+know+if:how_{can,do,would}_{i,you,one}_tell_{if,whether,when} "
	"how?+how_to?+can?+do+one:{is,are}_there_{a,any}_{way,ways}_{to,of}=is_there_{a,any}_way_{i,we}_can "
	"how?+how_to?+do+one:i_{want,wish,need}_to={i,we}_{would,d}_like_to=i_{am,m}_{trying,looking}_to="
	"{,can,could,would}_{,you}_{,please}_help_me_{,to,with}={can,could}_{someone,anyone}_help_me_{,to,with}=i_need_help_{,to,with}=i_wanna "
	"how?+how_to?+get?:i_want={i,we}_{would,d}_like "
	"where?+how?+how_to?+do+one+find:{where,how}_{can,do}_{i,we,you}_{find,locate} "
	"how+how_to?+can?+do+one+know:how_{can,do}_{i,we,you}_find_out "
	"where?+how?+how_to?+do+one+see:{where,how}_{can,do}_{i,we,you}_{see,view,check}",
	/* Ways to ask for anything. "Tell me a joke" asks for one, and not what a joke is. */
	"what?:{,can,could,would}_{,you}_{,please}_{tell,give,show}_me_{,about}="
	"{,can,could,would}_{,you}_{,please}_{explain,describe}_{,to}_{,me}={can,could}_{someone,anyone}_{explain,tell,show}_{,me}="
	"i_{want,need}_to_know_{,about}=i_{would,d}_like_to_know_{,about}=do_you_know=does_anyone_know="
	"i_{was,am,m}_wondering=i_wonder=let_me_know={can,could}_you_list "
	"give+a:{,can,could,would}_{,you}_{,please}_{tell,give,show}_me_{a,an,some} "
	"recommend:{can,could,would}_you_{,please}_{recommend,suggest}_{,me} "
	"write:{can,could,would}_you_{,please}_write_{,me}=write_me "
	"do:{,can,could}_{,you}_{,please}_tell_me_{if,whether}=do_you_know_{if,whether}",
	/* Phrases that the other text may say otherwise, or not at all */
	"not+work:stopped_working reserve:booking=bookings delivery=shipping world?:in_the_{,whole,entire}_world life?:in_{,my,your,real}_life={of,from}_{my,your}_life "
	"what+be+best+time:when_{is,s}_the_best_time how?+hard:how_{hard,difficult} how?+easy:how_easy "
	"how?+safe:how_safe how?+good:how_good how?+important:how_important how?+reliable:how_reliable "
	"how?+effective:how_effective how?+useful:how_useful how?+bad:how_bad easy?:easily",
	/* What there is */
	"have?:there=there_s=available what?+have?:{is,are}_there=do_you_{have,offer,provide}=do_you_charge_{a,an,any}",
	NULL,
};

/* Words that can replace each other in some of their uses. The model tells the other uses apart. */
static const char *const synonyms[] = {
	/* Verbs */
	"get=obtain=acquire=receive=achieve=attain see=view=check=watch=look_at think=believe find=locate=search_for=look_for "
	"change=modify=alter=edit=update=amend=adjust=switch delete=remove=erase=get_rid_of=eliminate=wipe "
	"make=create=build=develop=produce=generate=create_a_new start=begin=commence=get_started_{,with,on,in}=start_with end=finish "
	"stop=quit=cease=give_up cancel=terminate=discontinue buy=purchase perform=carry_out "
	"fix=repair=mend=resolve=solve=troubleshoot enable=activate=turn_on=switch_on "
	"disable=deactivate=turn_off=switch_off set_up=setup=configure "
	"log_in={log,sign}_{in,on}_{,to}={log,sign}_into=login_{,to}=signin log_out={log,sign}_{out,off}_{,of}=logout "
	"sign_up=signup=register=enroll=registration back_up=backup restore=recover=recovery=retrieve=get_back "
	"contact=reach=reach_out_to=get_in_{touch,contact}_with talk=speak talk_to:{talk,speak}_{to,with} "
	"choose=pick=select=choice pick_up=collect=pickup improve=enhance=improvement={get,become}_better_{at,in} "
	"increase=raise=boost=go_up=rise reduce=decrease=minimize=lower=lessen=cut_down_{,on} allow=permit "
	"help=assist=assistance learn=study=learn_how_to=learn_to know=find_out=figure_out=determine "
	"understand=comprehend handle=deal_with=cope_with=overcome=tackle=get_over avoid=prevent use=utilize=usage "
	"ship=dispatch ship+to:{ship,deliver}_to return=send_back pay=make_{,a}_payment "
	"reserve=reservation=schedule=book request=ask_for submit=send_in verify=verification=confirm "
	"renew=renewal pause=suspend=put_on_hold replace=replacement=substitute "
	"sync=synchronize merge=combine show=display work=function "
	"happen=occur=take_place recommend=suggest=suggestion calculate=compute=work_out "
	"think_of:think_{of,about}={opinion,view,thought,take,stance,position}_{of,on,about} keep=retain try=attempt "
	"decline=reject=deny=refuse differ=difference=different={difference,different}_between affect=impact=influence=effect=consequence "
	"invest=investment make_money:{make,earn}_money=earn make_money+through:{make,earn}_money_{from,with,by,using}=earn_{from,with,by} "
	"lose_weight:{lose,reduce,shed}_weight "
	"gain_weight=put_on_weight include=contain expire=expiry=run_out withdraw=withdrawal exchange=swap "
	"write=compose=draft summarize=sum_up=summary convert=conversion treat=treatment "
	"include+by:included_in support+by:supported_on",
	"ban=prohibit=forbid=outlaw hate=dislike=despise kill=murder=assassinate die=pass_away "
	"attack=assault defeat=beat cause=lead_to=result_in harm=hurt protect=safeguard=protection "
	"discover=discovery invent=invention motivate=inspire=inspiration persuade=convince "
	"concentrate=focus memorize=remember=recall exercise=workout urinate=pee vomit=throw_up "
	"marry=marriage hire=recruit resign=step_down rent=lease "
	"move=relocate promote=advertise=publicize ensure=make_sure prove=proof "
	"identify=recognize=detect compare=comparison measure=measurement analyze=analysis "
	"behave=behavior=behaviour speed_up=accelerate break_up=breakup wake_up=awaken hide=conceal "
	"attach=enclose split=divide=division multiply=multiplication succeed=success fail=failure "
	"launch=release=come_out survive=survival explode=blow_up publish=publication respond=reply=response "
	"copy=duplicate restart=reboot",
	/* Nouns */
	"price=cost=fee=pricing={price,cost,fee}_{of,for,to,on} height=height_of age=age_of size=size_of "
	"problem=issue=trouble error=mistake information=info=detail=data way=method=technique way_to:{way,method,technique}_{to,of,for}=way_{i,we,you}_can thing=stuff "
	"photo=picture=pic=image=photograph movie=film website=site=web_site app=application skill=ability "
	"phone=cellphone=smartphone=telephone=mobile={cell,mobile,smart}_phone computer=pc email=e_mail wifi=wi_fi "
	"product=item store=shop company=firm=business job=occupation=profession salary=wage percent=percentage "
	"customer=client customer_service:customer_{service,support,care} agent=representative=rep "
	"colleague=coworker=co_worker doctor=physician medicine=medication lawyer=attorney child=kid=children "
	"person=people=individual someone=somebody=anyone=anybody something=anything everyone=everybody "
	"man=men=guy=male woman=women=lady=female mother=mom=mum father=dad car=automobile bike=bicycle technology=tech institute=institution=academy plane=airplane "
	"package=parcel luggage=baggage invoice=bill coupon=voucher={coupon,promo,discount,voucher}_code "
	"warranty=guarantee money=fund document=paperwork notification=alert house=home apartment=flat "
	"vacation=holiday trip=journey exam=examination college=university tip=advice=trick=hint "
	"benefit=advantage drawback=disadvantage=downside symptom=sign goal=aim=objective relation=relationship=link "
	"purpose=point illness=disease=sickness type=kind=sort=different_{type,kind} part=component "
	"capital=capital_city color=colour center=centre math=mathematics tv=television program=programme "
	"license=licence username=user_name life=lives foot=feet tooth=teeth maximum=max minimum=min",
	"government=govt country=nation laptop=notebook place=spot=destination tv+series:{tv,television}_{series,show} "
	"remedy=solution risk=danger=hazard rule=regulation requirement=prerequisite=criteria "
	"chance=probability=odds=likelihood significance=importance trait=characteristic=attribute "
	"beginner=novice=newbie teenager=teen=adolescent baby=infant programmer=coder=developer "
	"startup=start_up ecommerce=e_commerce ad=advertisement=advert "
	"gasoline=petrol marijuana=cannabis=weed belly=tummy=stomach=abdomen pimple=acne=zit motorcycle=motorbike "
	"taxi=cab fridge=refrigerator sofa=couch trash=garbage=rubbish mouse=mice "
	"headphone=earphone folder=directory "
	"score=grade "
	"dollar=usd",
	/* Adjectives and adverbs */
	"best=top=greatest=finest daily=everyday=every_day good=great fast=quick=quickly=rapid=rapidly easy=simple hard=difficult=tough "
	"big=large=huge bigger=larger biggest=largest fastest=quickest nearest=closest latest=newest=most_recent "
	"cheap=inexpensive=affordable main=major important=significant wrong=incorrect right=correct "
	"another=other=additional whole=entire favorite=favourite rich=wealthy smart=intelligent=clever ok=okay "
	"ill=sick often=frequently now=right_now=at_the_moment=nowadays=at_present=in_today_s_world abroad=overseas free=for_free=free_of_charge "
	"online=on_the_{internet,web} many=a_lot_of=lots_of strange=weird scary=frightening famous=well_known mindblowing=mind_blowing first=first_time "
	"delicious=tasty=yummy beautiful=pretty=gorgeous funny=hilarious=humorous stupid=dumb=foolish "
	"crazy=insane sad=unhappy afraid=fearful angry=mad tired=exhausted expensive=costly=pricey "
	"dangerous=risky=unsafe=harmful legal=lawful illegal=unlawful fake=counterfeit fat=overweight thin=skinny=slim "
	"weirdest=strangest scariest=creepiest craziest=wildest hardest=toughest easiest=simplest richest=wealthiest "
	"smartest=cleverest accurate=precise enough=sufficient almost=nearly near=nearby=close_to "
	"permanently=forever=for_good immediately=instantly=right_away simultaneously=at_the_same_time "
	"although=though normal=regular=ordinary similar=alike legitimate=legit every=each also=as_well",
	NULL,
};

static const char *const past[] = {
	"beat:beaten become:became begin:began=begun bite:bitten blow:blew=blown break:broke=broken bring:brought "
	"build:built buy:bought catch:caught choose:chose=chosen come:came deal:dealt perform:done draw:drew=drawn "
	"drink:drank=drunk drive:drove=driven eat:ate=eaten fall:fell=fallen feed:fed feel:felt fight:fought "
	"find:found fly:flew=flown forbid:forbade=forbidden forget:forgot=forgotten freeze:froze=frozen "
	"get:got=gotten give:gave=given go:went=gone grow:grew=grown hear:heard hide:hid=hidden hold:held keep:kept "
	"know:knew=known lead:led learn:learnt lend:lent lose:lost make:made meet:met pay:paid ride:rode=ridden "
	"rise:risen run:ran see:saw=seen sell:sold send:sent shoot:shot show:shown sing:sang=sung sink:sank=sunk "
	"sleep:slept speak:spoke=spoken spend:spent steal:stole=stolen strike:struck take:took=taken teach:taught "
	"tell:told think:thought throw:threw=thrown understand:understood wear:wore=worn win:won "
	"withdraw:withdrew=withdrawn write:wrote=written",
	NULL,
};

const struct lexicon_lists lexicon_english = {phrases, synonyms, past};
